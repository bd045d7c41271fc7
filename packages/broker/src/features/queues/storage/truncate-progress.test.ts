import { decodeOffsetProgress, encodeOffsetProgress } from "@millrace/protocol";
import { expect, it } from "vitest";
import { QueueWindow } from "../jobs/queue-window.js";
import { positionOf, windowOf } from "./queue-progress.js";
import { truncateProgress } from "./truncate-progress.js";

it("keeps a queue's finished records, attempts and due times before any end", () => {
  const clock = { monotonicMs: () => 50, nowMs: () => 1_000_000 };
  const ranges = [
    { first: 10, last: 11, attempts: 2, interruptions: 0, holder: undefined, untilMs: 3_600_050 },
    { first: 15, last: 17, attempts: 1, interruptions: 0, holder: undefined, untilMs: 50 },
  ];
  const whole = new QueueWindow(20, ranges);
  const position = positionOf(whole, clock);
  for (let end = 8; end < 20; end++) {
    const window = windowOf(truncateProgress(position, end), clock);
    expect(window.next).toBe(end);
    for (let offset = 10; offset < end; offset++) {
      const [kept, before] = [window.find(offset), whole.find(offset)];
      expect([kept?.attempts, kept?.untilMs]).toEqual([before?.attempts, before?.untilMs]);
    }
  }
  expect(truncateProgress(position, 20)).toBe(position);
});

it("keeps a group's finished records and attempts before the end", () => {
  const done = [
    { open: 1, done: 3 },
    { open: 2, done: 4 },
  ];
  const attempts = [
    { distance: 0, attempts: 2 },
    { distance: 5, attempts: 1 },
  ];
  const position = {
    offset: 100,
    progress: encodeOffsetProgress({ done, attempts, isRunning: false }),
  };
  const cutAt = (end: number) => decodeOffsetProgress(truncateProgress(position, end).progress);
  expect(truncateProgress(position, 110)).toBe(position);
  expect(cutAt(107)).toMatchObject({ done: [done[0], { open: 2, done: 1 }], attempts });
  expect(cutAt(105)).toMatchObject({ done: [done[0]], attempts: [attempts[0]] });
  expect(cutAt(101)).toMatchObject({ done: [], attempts: [attempts[0]] });
  expect(truncateProgress(position, 99)).toEqual({ offset: 99, progress: null });
});

it("drops progress in an unknown format", () => {
  const position = { offset: 1, progress: Uint8Array.of(1) };
  expect(truncateProgress(position, 9)).toEqual({ offset: 1, progress: null });
});
