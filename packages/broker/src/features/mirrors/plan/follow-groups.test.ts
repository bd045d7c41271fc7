import { MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { QueueWindow } from "../../queues/jobs/queue-window.js";
import { positionOf } from "../../queues/storage/queue-progress.js";
import { causeOf } from "../problems.js";
import { GroupFollower } from "./follow-groups.js";

const copy = { name: "orders", topicId: "here" };
const roundWith = (own) => ({
  broker: { runtime: { clock: { monotonicMs: () => 0 } } },
  image: { configs: new Map(), topicsById: new Map() },
  mirror: { name: "orders", pattern: "orders" },
  notes: [],
  own,
  topics: () => [{ topic: copy, entry: { divergence: null, sourceTopicId: "there" } }],
  progressOf: (topicId: string) => (topicId === "here" ? { topicId, endOffset: 5 } : undefined),
});
const view = { topics: new Map([["orders", { topicId: "there", partitions: [] }]]) };

it("names a group whose id is too long here, after it has copied the others", async () => {
  const groupOf = (groupId: string, topic = "orders") => ({
    groupId,
    isQueue: false,
    offsets: async () => [{ topic, partition: 0, offset: 1, metadata: null, progress: null }],
  });
  const long = "g".repeat(300);
  const groups = [groupOf("u".repeat(300), "unrelated"), groupOf(long), groupOf("billing")];
  const committed: string[] = [];
  const pass = roundWith({ commit: async (groupId: string) => void committed.push(groupId) });
  const follower = new GroupFollower({ groups: async () => groups });
  const error = await follower.follow(pass, view).catch((reason) => reason);
  expect(causeOf(error)).toBe("conflict");
  expect(error.message).toContain(long);
  expect(committed).toEqual(["billing"]);
});

it.each([
  { reached: 1, expected: 3, notes: 0 },
  { reached: 3, expected: 3, notes: 0 },
  { reached: 4, expected: 4, notes: 1 },
])(
  "leaves a group at $expected whose members here left at $reached",
  async ({ expected, notes, reached }) => {
    const place = { partition: 0, metadata: null, progress: null };
    const here = { offset: 1, hasMembers: true };
    const own = {
      offsets: async () => [{ ...place, topicId: "here", offset: here.offset }],
      async commit(_, [{ offset }]) {
        if (here.hasMembers) {
          throw new MillraceError("NON_EMPTY_GROUP");
        }
        here.offset = offset;
      },
    };
    const offsets = async () => [{ ...place, topic: "orders", offset: 3 }];
    const follower = new GroupFollower({ groups: async () => [{ groupId: "billing", offsets }] });
    await follower.follow(roundWith(own), view);
    await follower.follow(roundWith(own), view);

    Object.assign(here, { offset: reached, hasMembers: false });
    const last = roundWith(own);
    await follower.follow(last, view);
    expect([here.offset, last.notes.length]).toEqual([expected, notes]);
  },
);

it.each([
  { finishedHere: 1, expected: 3 },
  { finishedHere: 4, expected: 4 },
])(
  "copies a queue's refused progress behind an unfinished job, unless $finishedHere here are more",
  async ({ expected, finishedHere }) => {
    // The job at offset 0 waits for a retry, and the given number of jobs behind it are finished.
    const positionAfter = (finished: number) => {
      const waiting = { first: 0, last: 0, attempts: 1, interruptions: 0, untilMs: 0 };
      const window = new QueueWindow(1 + finished, [waiting]);
      const clock = { monotonicMs: () => 0, nowMs: () => 0 };
      return { partition: 0, metadata: null, ...positionOf(window, clock) };
    };
    const here = { position: positionAfter(finishedHere), hasMembers: true };
    const own = {
      offsets: async () => [{ ...here.position, topicId: "here" }],
      async replaceQueue(_, [position]) {
        if (here.hasMembers) {
          throw new MillraceError("NON_EMPTY_GROUP");
        }
        here.position = position;
      },
    };
    const offsets = async () => [{ ...positionAfter(3), topic: "orders" }];
    const groups = async () => [{ groupId: "mail", isQueue: true, offsets }];
    const follower = new GroupFollower({ groups });
    await follower.follow(roundWith(own), view);
    await follower.follow(roundWith(own), view);

    here.hasMembers = false;
    await follower.follow(roundWith(own), view);
    expect(here.position.progress).toEqual(positionAfter(expected).progress);
  },
);
