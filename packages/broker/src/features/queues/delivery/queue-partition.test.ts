import { MillraceError } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { pageWith } from "../jobs/job-page.js";
import { ParkedJobs } from "../jobs/parked-jobs.js";
import { QueueWindow } from "../jobs/queue-window.js";
import { positionOf } from "../storage/queue-progress.js";
import { QueuePartition } from "./queue-partition.js";

const newHolder = () => ({ queues: new Map() });

/** Resolves when a queue with 1,000 delivered jobs has its claim, and has paused its load. */
async function loadingQueue(logEndOffset) {
  let nowMs = 0;
  const pauses = [];
  const clock = {
    nowMs: () => 1e12,
    monotonicMs: () => (nowMs += 20),
    defer: (goOn) => pauses.push(goOn),
    setTimer: () => ({ cancel() {} }),
  };
  const page = pageWith(0, [{ offset: 0, attempts: 1, interruptions: 0, dueMs: 1e6 }]);
  const window = new QueueWindow(1_000, [], undefined, new ParkedJobs([page]));
  const position = { ...positionOf(window, clock), pages: [page] };
  const store = {
    confirmedAtMs: 0,
    claim: async () => ({ formerLeaderEpoch: 0, defaults: {}, position }),
    async confirm() {
      store.confirmedAtMs = nowMs;
    },
    write: async () => undefined,
    close() {},
  };
  const log = { logEndOffset };
  const wholeLog = Object.assign(log, { endOffsetForEpoch: () => ({ endOffset: -1 }) });
  const partition = { log, wholeLog, watch: () => () => undefined };
  const gate = { values: {} };
  const queue = new QueuePartition({ runtime: { clock }, partition, store, gate, onClosed() {} });
  const first = queue.attach(newHolder());
  await expect.poll(() => pauses.at(-1)).toBeDefined();
  return { queue, store, log, first, resume: pauses.at(-1) };
}

describe("a queue that loads its parked jobs", () => {
  it("gives a worker that comes after a reset nothing of the former state", async () => {
    const { queue, store, resume } = await loadingQueue(1_000);
    store.confirm = () => Promise.reject(new MillraceError("FENCED_STATE_EPOCH"));
    const second = queue.attach(newHolder());
    resume();
    await expect(second).rejects.toMatchObject({ code: "FENCED_STATE_EPOCH" });
  });

  it("skips no job that takes the offset of a lost record meanwhile", async () => {
    const { queue, log, first, resume } = await loadingQueue(900);
    log.logEndOffset = 1_100;
    resume();
    await first;
    expect(queue.window?.next).toBe(900);
  });

  it("stays closed", async () => {
    const { queue, first, resume } = await loadingQueue(1_000);
    queue.close(new MillraceError("NOT_LEADER_OR_FOLLOWER"));
    resume();
    await expect(first).rejects.toMatchObject({ code: "NOT_LEADER_OR_FOLLOWER" });
    expect(queue.window).toBeUndefined();
  });
});

it("awaits the claims of jobs that a former leader handed out before its first write", async () => {
  const clock = { nowMs: () => 1e12, monotonicMs: () => 0, setTimer: () => ({ cancel() {} }) };
  const position = { offset: 20, progress: null };
  const stored = { formerLeaderEpoch: 2, positionEpoch: 1, position, claimants: ["worker"] };
  const store = { confirmedAtMs: 0, claim: async () => stored };
  const wholeLog = { endOffsetForEpoch: () => ({ endOffset: 20 }) };
  const partition = { log: { logEndOffset: 21 }, wholeLog, watch: () => () => undefined };
  const [gate, settings] = [{ values: {} }, { disconnectGraceMs: 2_000 }];
  const queue = new QueuePartition({ runtime: { clock }, partition, store, gate, settings });
  await queue.attach(newHolder());
  expect(queue.awaitsClaims).toBe(true);
});
