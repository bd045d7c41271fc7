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
