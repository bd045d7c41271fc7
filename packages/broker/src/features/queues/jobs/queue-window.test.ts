import { expect, it } from "vitest";
import { QueueWindow } from "./queue-window.js";

const state = { attempts: 1, interruptions: 0, holder: undefined, untilMs: 0 };
const range = (first: number, last: number) => ({ first, last, ...state });
const violation = expect.objectContaining({ name: "InvariantViolation" });

it("refuses ranges that overlap, or that reach the undelivered offsets", () => {
  expect(() => new QueueWindow(9, [range(1, 4), range(4, 5)])).toThrow(violation);
  expect(() => new QueueWindow(9, [range(1, 9)])).toThrow(violation);
});

it("refuses to pass an offset that was never delivered", () => {
  const window = new QueueWindow(5);
  expect(() => window.set({ first: 6, last: 6 }, state)).toThrow(violation);
  expect(() => window.set({ first: 5, last: 3 }, undefined)).toThrow(violation);
  expect(window.next).toBe(5);
});
