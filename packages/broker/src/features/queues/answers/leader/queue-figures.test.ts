import { createSimRuntime } from "@millrace/simulation";
import { expect, it } from "vitest";
import { currentState } from "./queue-figures.js";

it("loads a closed queue once for many callers, but never before their call", async () => {
  let offset = 0;
  let loadCount = 0;
  const broker = {
    runtime: createSimRuntime().node.runtime(),
    queues: { find: () => undefined },
    groups: { locate: async () => 0 },
    nodes: {
      async request() {
        loadCount++;
        return { body: { stateEpoch: 0, position: { offset: offset++, progress: null } } };
      },
    },
  };
  const wholeLog = { endOffsetForEpoch: () => ({ endOffset: 1_000 }) };
  const partition = { logStartOffset: 0, wholeLog };
  const startOf = async () => (await currentState(broker, "jobs", partition)).window.start;

  const starts = await Promise.all(Array.from({ length: 200 }, startOf));
  expect(starts).toEqual([0, ...Array(199).fill(1)]);
  expect(loadCount).toBe(2);
  expect(await startOf()).toBe(2);
});
