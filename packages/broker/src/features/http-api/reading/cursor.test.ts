import { expect, it } from "vitest";
import { Cursor } from "./cursor.js";

const TOPIC_ID = "0194f3a2-5c1e-7b3a-9d42-0123456789ab";
const TIME = 1_800_000_000_000;

function textOf(length: number, mayBeLong: boolean): string {
  const positions = Array.from({ length }, (_, partition) => {
    const witness = { offset: 4, timestamp: TIME + partition, latest: TIME + partition };
    return { partition, offset: 5, epoch: 0, witness };
  });
  return Object.assign(new Cursor(TOPIC_ID, true, positions), { mayBeLong }).toString();
}

const timesIn = (text: string) =>
  Cursor.parse(text).witnessed.map(({ witness }) => witness?.latest);

it("has a time for each of 256 partitions once the cluster allows that", () => {
  expect(timesIn(textOf(256, true))).toEqual(Array.from({ length: 256 }, (_, at) => TIME + at));
});

it("has at most 256 entries before, with one time that stays valid in the longer form", () => {
  const text = textOf(256, false);
  expect(text.split("~")).toHaveLength(257);
  const longer = Object.assign(Cursor.parse(text), { mayBeLong: true }).toString();
  expect(timesIn(longer)).toEqual(new Array(256).fill(TIME + 255));
});

it("refuses more than 256 partitions", () => {
  expect(() => Cursor.parse(textOf(257, false))).toThrow(
    expect.objectContaining({ code: "INVALID_REQUEST" }),
  );
});
