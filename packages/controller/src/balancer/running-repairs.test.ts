import { expect, it } from "vitest";
import { TestCluster } from "../test-support/cluster.js";
import { RunningRepairs } from "./running-repairs.js";

it("undoes a repair once the dead broker is back in sync", () => {
  const cluster = TestCluster.of(3);
  cluster.create("t", { replicas: 2 });
  const step = { topicId: cluster.partition("t").topicId, partition: 0, from: [0, 1], to: [0, 2] };
  const repairs = new RunningRepairs();
  cluster.fence(1);
  cluster.run("startMoves", { moves: [step] });
  repairs.add(step);
  cluster.heartbeat(1);
  expect(repairs.reversals(cluster.image)).toEqual([]);
  cluster.alterIsr("t", [0, 1]);
  cluster.run("startMoves", { moves: repairs.reversals(cluster.image) });
  expect(cluster.partition("t")).toMatchObject({ replicas: [0, 1], addingReplicas: [] });
});
