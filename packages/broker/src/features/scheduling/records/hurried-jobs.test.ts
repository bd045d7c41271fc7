import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { hurriedJob } from "./hurried-jobs.js";

it("leaves a job delayed while its topic cannot tell whether it would drop the job", () => {
  const { runtime, simulation } = createSimRuntime();
  const topic = { name: "reports", partitions: [{ partition: 0, leader: 2 }] };
  const controller = {
    image: { topicsById: new Map([["t", topic]]), configs: new Map(), features: new Map() },
  };
  const services = {
    runtime,
    controller,
    nodes: { request: () => new Promise(() => {}) },
    partitions: { config: () => ({}), recordIds: { controller, runtime } },
  };
  const entry = {
    topicId: "t",
    partition: 0,
    jobToken: "token",
    label: { name: "a" },
    dueAtMs: 1e9,
  };
  return simulation.run(() =>
    expect(hurriedJob(services, entry, 0)).rejects.toMatchObject({ code: "LEADER_NOT_AVAILABLE" }),
  );
});
