import { expect, it } from "vitest";
import { DueRecords } from "./due-records.js";

function dueOf(...offsets) {
  const due = new DueRecords();
  for (const offset of offsets) {
    due.add(offset);
  }
  return due;
}

function batchesOf(due, limits = {}) {
  const batches = [];
  while (due.length > 0) {
    batches.push(due.take({ maxRecords: 3, maxBytes: 100, sizeOf: () => 10, ...limits }));
  }
  return batches;
}

it("keeps the order and both limits, and delivers an oversized record alone", () => {
  const sizeOf = (offset) => (offset === 7 ? 500 : 10);
  expect(batchesOf(dueOf(9, 1, 5, 2, 7, 3), { sizeOf })).toEqual([[9, 1, 5], [2], [7], [3]]);
});

it("leaves out finished records, and takes a repeated one once", () => {
  const sizeOf = (offset) => (offset === 2 ? undefined : 10);
  expect(batchesOf(dueOf(1, 2, 1, 3), { sizeOf })).toEqual([[1, 3]]);
});

it("delivers the records of a refused batch singly, before the others", () => {
  const due = dueOf(3, 4);
  due.putBackSingly([1, 2]);
  expect(batchesOf(due)).toEqual([[1], [2], [3, 4]]);
});

it("sorts in a record that comes late, and ends a batch at a time", () => {
  const due = new DueRecords((offset) => (offset === 15 ? undefined : Math.floor(offset / 10)));
  for (const offset of [15, 21, 40, 50, 30, 20, 60]) {
    due.add(offset);
  }
  expect(due.firstMs).toBe(2);
  expect(due.take({ maxRecords: 9, maxBytes: 100, sizeOf: () => 1, untilMs: 3 })).toEqual([
    21, 20, 30,
  ]);
  expect(batchesOf(due)).toEqual([[40, 50, 60]]);
});
