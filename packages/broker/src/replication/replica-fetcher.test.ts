import { MillraceError } from "@millrace/protocol";
import { type LogFields, type Logger, silentLogger } from "@millrace/runtime";
import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import type { NodeRequests } from "../nodes/node-requests.js";
import { ReplicaFetcher } from "./replica-fetcher.js";
import type { ReplicaFollower } from "./replica-follower.js";

it("says once, and in words, that the leader is gone", async () => {
  const warnings: LogFields[] = [];
  const logger: Logger = { ...silentLogger, warn: (fields) => void warnings.push(fields) };
  const request = () => Promise.reject(new MillraceError("NETWORK_EXCEPTION", "it was killed"));
  const { simulation, node } = createSimRuntime();
  await simulation.run(async () => {
    const fetcher = new ReplicaFetcher({
      runtime: node.runtime(),
      logger,
      nodes: { request } as unknown as NodeRequests,
      nodeId: 1,
      leaderId: 2,
      channel: "replica",
      brokerEpoch: () => 1,
      onKeepingUp: () => undefined,
    });
    const log = { topicId: "t", partition: 0, flushedOffset: 0, subscribe: () => () => undefined };
    const follower = { log, prepare: () => undefined } as unknown as ReplicaFollower;
    fetcher.add(follower);
    await simulation.sleep(5_000);
    fetcher.remove(follower);
  });
  expect(warnings).toEqual([{ leaderId: 2, channel: "replica", reason: "it was killed" }]);
});

it("asks first for a partition that an older leader has passed over", async () => {
  const { simulation, node } = createSimRuntime();
  const asked = [];
  const entry = (partition, recordsLength) => ({
    topicId: "t",
    partition,
    recordsLength,
    errorCode: 0,
  });
  const responses = [
    [entry(0, 1), entry(2, 0)],
    // Marks before the records are no sign of a batch that did not fit.
    [entry(1, 0), entry(2, 1)],
  ];
  const request = async (_nodeId, api, body) => {
    if (api !== "fetch") {
      return { body: { startAnew: [] } };
    }
    asked.push(body.partitions.map(({ partition }) => partition));
    await simulation.sleep(100);
    return { body: { partitions: responses.shift() ?? [] }, records: new Uint8Array(1) };
  };
  const followers = [0, 1, 2].map((partition) => ({
    log: { topicId: "t", partition, subscribe: () => () => undefined },
    prepare: () => undefined,
    wanted: () => ({ partition }),
    take: ({ recordsLength }) => (recordsLength > 0 ? "ask" : "wait"),
  }));
  await simulation.run(async () => {
    const fetcher = new ReplicaFetcher({
      runtime: node.runtime(),
      logger: silentLogger,
      nodes: { request },
      channel: "catch-up",
      brokerEpoch: () => 1,
    });
    for (const follower of followers) {
      fetcher.add(follower);
    }
    await simulation.sleep(1_000);
  });
  expect(asked.slice(0, 3)).toEqual([[0, 1, 2], [2, 1, 0], [2]]);
});
