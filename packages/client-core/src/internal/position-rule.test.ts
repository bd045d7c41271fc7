import { expect, it, vi } from "vitest";
import { commonPosition, partitionPosition } from "./position-rule.js";

it.each([{ offset: undefined }, { offset: null }, { timestamp: undefined }])(
  "leaves the empty field of %o out",
  (empty) => {
    expect(commonPosition({ ...empty, last: 3 }, "from")).toStrictEqual({ last: 3 });
  },
);

it.each([
  [{ offset: undefined }, "from.offset is undefined"],
  [{ offset: "5" }, 'got "5"'],
  [{ offset: 5n }, "got a bigint"],
  [5, "write { offset: 5 }"],
  ["last:3", "write { last: 3 }"],
  ["end", 'write "latest"'],
  [new Date(0), "write { timestamp: date }"],
])("refuses %o with its cause", (value, cause) => {
  expect(() => commonPosition(value, "from")).toThrow(cause);
});

it.each(["partition", "last", "timestamp"])("refuses %s beside an offset", (field) => {
  expect(() => commonPosition({ offset: 5, [field]: 1 }, "from")).toThrow(`from.${field}`);
});

it("refuses Unix seconds, and takes a Date of the same time", () => {
  const timestamp = 1_700_000_000;
  expect(() => commonPosition({ timestamp }, "from")).toThrow(/multiply it by 1000/);
  expect(commonPosition({ timestamp: new Date(timestamp) }, "from")).toEqual({ timestamp });
});

it("takes a saved position or a record for one partition without a warning", () => {
  const warn = vi.fn();
  const saved = { offset: 5, topicId: "id", leaderEpoch: 2 };
  expect(partitionPosition({ ...saved, partition: 1, timestamp: 7 }, "to", warn)).toEqual(saved);
  expect(warn).not.toHaveBeenCalled();
});
