import { expect, it } from "vitest";
import { named } from "./topic-names.js";

it("lists topics by name and partitions by number, in whatever order they joined", () => {
  const lists = [
    { topicId: "1", partitions: [10, 2, 0] },
    { topicId: "gone", partitions: [1] },
    { topicId: "2", partitions: [3] },
  ];
  const names = new Map([
    ["1", "stock"],
    ["2", "orders"],
  ]);
  expect(named(lists, names)).toEqual([
    { topic: "orders", partitions: [3] },
    { topic: "stock", partitions: [0, 2, 10] },
  ]);
});
