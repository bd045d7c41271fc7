import { expect, it } from "vitest";
import { CaughtUp } from "./caught-up.js";

it("counts a replica that has left its ISR only when the absence lasts", () => {
  const state = {
    topicId: "t",
    partition: 0,
    leader: 2,
    replicas: [1, 2],
    isr: [1, 2],
    addingReplicas: [],
  };
  const image = { brokers: new Map(), topicsById: new Map([["t", { partitions: [state] }]]) };
  let nowMs = 0;
  const caughtUp = new CaughtUp({ image, nodeId: 1 }, { monotonicMs: () => nowMs });
  const behindAfter = (durationMs, isr) => {
    nowMs += durationMs;
    state.isr = isr;
    return caughtUp.replicasBehind;
  };
  expect(behindAfter(0, [2])).toBe(1);
  expect(behindAfter(1_000, [1, 2])).toBe(0);
  expect(behindAfter(60_000, [2])).toBe(0);
  expect(behindAfter(29_000, [2])).toBe(0);
  expect(behindAfter(1_000, [2])).toBe(1);
  expect(behindAfter(1_000, [1, 2])).toBe(0);
});
