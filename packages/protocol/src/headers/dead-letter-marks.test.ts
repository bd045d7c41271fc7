import { expect, it } from "vitest";
import { finishedRanges } from "../stored/offset-progress.js";
import { encodeMarks } from "./dead-letter-marks.js";

it("marks letters that lie more than 2^31 offsets beyond the last mark", () => {
  const from = 2 ** 32 + 5;
  const stored = encodeMarks([
    { from: 0, to: 3 },
    { from, to: from + 2 ** 31 },
  ]);
  expect(finishedRanges(stored).filter((span) => span.to > span.from)).toEqual([
    { from: 0, to: 3 },
    { from, to: from + 2 ** 31 - 1 },
    { from: from + 2 ** 31 - 1, to: from + 2 ** 31 },
  ]);
});
