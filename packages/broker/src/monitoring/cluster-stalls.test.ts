import { CERTIFICATE_RENEWAL } from "@millrace/runtime";
import { expect, it } from "vitest";
import { ClusterStalls } from "./cluster-stalls.js";

const operations = [CERTIFICATE_RENEWAL.operation, "writing the delay log"];
const details = { subjects: [], count: 1, cause: "it fails", durationMs: 60_000 };

it("tells the other brokers its notices and warnings", () => {
  const sent = [];
  const brokers = new Map([
    [0, { nodeId: 0, isFenced: false }],
    [1, { nodeId: 1, isFenced: false }],
  ]);
  const stalls = new ClusterStalls({
    clock: { monotonicMs: () => 0 },
    monitor: { list: () => operations.map((operation) => ({ operation, ...details })) },
    loads: { slow: () => [] },
    controller: { nodeId: 0, image: { brokers } },
    nodes: { request: async (_nodeId, _api, report) => sent.push(...report.stalls) },
  });
  stalls.publish();
  expect(sent.map(({ operation }) => operation)).toEqual(operations);
  expect(stalls.problems().map(({ severity }) => severity)).toEqual(["notice", "warning"]);
});
