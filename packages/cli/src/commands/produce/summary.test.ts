import { expect, it } from "vitest";
import { printSummary } from "./summary.js";

it.each([
  ["all", "2 records acknowledged in"],
  [0, "2 records sent without acknowledgement in"],
])("says what acks %s has confirmed", (acks, text) => {
  const notes: string[] = [];
  const context = { terminal: { note: (line) => notes.push(line) }, signal: { aborted: false } };
  const result = { topic: "orders", acknowledged: 2, perPartition: new Map(), seconds: 1 };
  printSummary(context as never, result, { acks });
  expect(notes).toEqual([expect.stringContaining(text)]);
});
