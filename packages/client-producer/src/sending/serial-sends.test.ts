import { expect, it } from "vitest";
import { SerialSends } from "./serial-sends.js";

it.each([
  { program: "awaits each record", recordCount: 1, gapMs: 0.1, isAdvised: true },
  { program: "awaits lists", recordCount: 50, gapMs: 0.1, isAdvised: false },
  { program: "has a record now and then", recordCount: 1, gapMs: 20, isAdvised: false },
  { program: "has several on their way", recordCount: 1, gapMs: -0.5, isAdvised: false },
])("advice for a program that $program: $isAdvised", ({ gapMs, isAdvised, recordCount }) => {
  const sends = new SerialSends();
  let nowMs = 0;
  for (let count = 0; count < 1_000; count++) {
    const createdMs = nowMs + gapMs;
    nowMs = createdMs + 1;
    sends.acknowledged({ createdMs, recordCount }, nowMs);
  }
  expect(sends.advice(nowMs) !== undefined).toBe(isAdvised);
  expect(sends.advice(nowMs + 10_000)).toBeUndefined();
});
