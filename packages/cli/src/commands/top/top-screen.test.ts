import { createColors } from "picocolors";
import { expect, test } from "vitest";
import { pressed } from "./top.js";
import type { TopReading } from "./top-lists.js";
import { type ScreenView, screenOf } from "./top-screen.js";

const topic = (index: number, rest = {}) => ({
  name: `topic-${index}`,
  isInternal: false,
  partitionCount: 12,
  sizeBytes: 1e9 * index,
  lastAppendMs: 1_000,
  state: "online",
  recordsPerSecond: index * 100,
  bytesPerSecond: 2e6,
  fetchedBytesPerSecond: undefined,
  ...rest,
});

const traffic = {
  cluster: { brokers: [], problems: [] },
  nodes: [
    {
      nowMs: 61_000,
      series: {},
      clients: [
        {
          clientId: "\u001b[31mred",
          address: "1.2.3.4:5",
          connectedAtMs: 0,
          sentBytes: 1e6,
          receivedBytes: 5,
        },
      ],
    },
  ],
  topics: Array.from({ length: 40 }, (_, index) => topic(index)),
  groups: [{ groupId: "mailer", state: "stable", memberCount: 2, lag: 1_234, topics: ["a"] }],
  work: { groups: [], deadLetters: [], problems: [] },
  series: (name: string) => (name === "appendedBytes" ? [Number.NaN, 0, 4e6] : [7]),
} as unknown as TopReading;

const view: ScreenView = {
  name: "topics",
  sortIndex: 1,
  filter: "",
  columns: 80,
  rows: 24,
  offset: 0,
  isHeld: false,
  isTyping: false,
  url: "ws://127.0.0.1:9092",
  time: "14:02:31",
  colors: createColors(false),
};

test.each(["topics", "groups", "clients"] as const)(
  "%s fit into 80 columns and 24 rows",
  (name) => {
    const lines = screenOf(traffic, { ...view, name });
    expect(lines).toHaveLength(24);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
  },
);

test("the busiest topics come first, and the rest is counted", () => {
  const lines = screenOf(traffic, view);
  expect(lines[8]).toContain("topic-39");
  expect(lines.at(-1)).toMatch(/^\d+ more rows/);
});

test("clients' names cannot change the terminal", () => {
  const text = screenOf(traffic, { ...view, name: "clients" }).join("\n");
  expect(text).toContain("\\x1b[31mred");
  expect(text).not.toContain("\u001b");
});

test("keys change the list, its order and its filter", () => {
  const choice = {
    name: "topics" as const,
    sortIndex: 1,
    filter: "",
    offset: 3,
    isHeld: false,
    isTyping: false,
  };
  for (const key of ["/", "m", "a", "x", "backspace", "q", "return", "tab", "space"]) {
    expect(pressed(choice, key)).toBeUndefined();
  }
  expect(choice).toMatchObject({ name: "groups", filter: "maq", offset: 0, isHeld: true });
  expect(pressed(choice, "q")).toBe("quit");
});

test("a stalled group is named in the head, and marked in the list", () => {
  const group = {
    groupId: "mailer",
    memberCount: 0,
    lag: 9,
    lagMs: 7_200_000,
    stall: "no-members",
  };
  const work = { groups: [group], problems: [{ message: "Group mailer has no members" }] };
  const lines = screenOf({ ...traffic, work } as unknown as TopReading, {
    ...view,
    name: "groups",
  });
  expect(lines).toHaveLength(24);
  expect(lines[1]).toMatch(/^1 problem /);
  expect(lines[5]).toBe("Group mailer has no members");
  expect(lines[9]).toMatch(/^mailer +0 +9 +2h +stalled$/);
});
