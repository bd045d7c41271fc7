// Runs a queue's real parts over a log in memory, and compares them with a model. Workers, users,
// writes and changes of leader act at random.

import {
  changeResults,
  jobChanges,
  patchBatchPosition,
  queueActions,
  RecordBatchBuilder,
} from "@millrace/protocol";
import { Simulation } from "@millrace/runtime/sim";
import { expect, it } from "vitest";
import { JobNotes } from "../jobs/job-notes.js";
import { QueueHolder } from "../jobs/queue-holder.js";
import { JobRanking } from "../next-job/job-ranking.js";
import { KeyLimit } from "../next-job/key-limit.js";
import { PrioritySubqueues } from "../next-job/priority-subqueues.js";
import { QueueParking } from "../next-job/queue-parking.js";
import { windowOf } from "../storage/queue-progress.js";
import { JobChanges } from "./job-changes.js";
import { JobEndings } from "./job-endings.js";
import { QueueDelivery } from "./queue-delivery.js";
import { QueueLocks } from "./queue-locks.js";

const JOBS = 3_000;
const { compute } = new Simulation({ seed: 1 }).node("broker").runtime();
const one = (offset) => ({ first: offset, last: offset });

/** Most jobs have one of two keys, in long runs. A tenth have none. */
function logOf(random) {
  const keys = [];
  const priorities = [];
  const batches = [];
  while (keys.length < JOBS) {
    const builder = new RecordBatchBuilder();
    const baseOffset = keys.length;
    const usual = `big-${random(2)}`;
    for (let left = 1 + random(2) * random(300); left > 0 && keys.length < JOBS; left--) {
      const key = [null, `small-${random(20)}`][random(10)];
      keys.push(key === undefined ? usual : key);
      priorities.push([0, 1, 7, 1_023, keys.length % 1_024][((keys.length * 7) % 11) % 5]);
      const headers = [{ key: "__job.priority", value: `${priorities.at(-1)}` }];
      builder.append({ headers, key: keys.at(-1), value: `${keys.length}`, timestamp: 1 });
    }
    const bytes = builder.build({ compute });
    patchBatchPosition(bytes, 0, { baseOffset, leaderEpoch: 0 });
    batches.push({ bytes, end: keys.length });
  }
  const read = ({ offset }) =>
    Promise.resolve({
      chunks: batches
        .filter(({ end }) => end > offset)
        .slice(0, 3)
        .map(({ bytes }) => bytes),
    });
  const wholeLog = { needsDownload: () => false, isRemote: () => false };
  const partition = {
    read,
    wholeLog,
    logStartOffset: 0,
    highWatermark: JOBS,
    lastStableOffset: JOBS,
    log: { producers: { transactions: { visibleEnd: JOBS } } },
    readableEnd: () => JOBS,
  };
  return { keys, partition, priorities };
}

/** One leader of the queue. `world.stored` stands for the coordinator. */
function openLeader(world) {
  const { clock, gate, partition, stored } = world;
  const window = windowOf({ ...stored.position, pages: [...stored.pages.values()] }, clock, () => {
    throw new Error("the pages do not fit the progress");
  });
  window.capacity = 60;
  const nothing = () => undefined;
  const queue = {
    ...{ partition, gate, window, runtime: { clock, compute }, counts: world.counts },
    settings: { lockMs: 1e9, locksMax: 40, deliveryLimit: 1_000 },
    store: { confirmedAtMs: Number.POSITIVE_INFINITY, arePagesFull: false },
    attempts: { succeeded: nothing, failed: nothing, emptied: nothing },
    notes: new JobNotes().of("group", partition),
    ...{ isolation: () => 1, awaitsClaims: () => false, nowMs: clock.monotonicMs },
    ...{ wake: nothing, wakeAt: nothing, storeLater: nothing, assertOpen: nothing, warn: nothing },
    storeNow: () => Promise.resolve(store()),
  };
  const locks = new QueueLocks(queue);
  const parking = new QueueParking(queue, {
    parkedJobs: { isGiven: true },
    failurePages: { isGiven: true },
  });
  const store = () => {
    const { onStored, position } = parking.snapshot();
    stored.position = { offset: position.offset, progress: position.progress };
    stored.ended = new Map(world.ended);
    expect(position.pages?.length ?? 0).toBeLessThanOrEqual(256);
    for (const page of position.pages ?? []) {
      void (page.jobs.length === 0
        ? stored.pages.delete(page.number)
        : stored.pages.set(page.number, page));
    }
    onStored();
  };
  const keyLimit = new KeyLimit(queue);
  const subqueues = new PrioritySubqueues(window.parked, keyLimit);
  const ranking = new JobRanking(queue, parking, subqueues, {
    groupId: "group",
    rankedMax: world.rankedMax,
  });
  const delivery = new QueueDelivery(queue, { locks, parking, keyLimit, ranking });
  return {
    window,
    locks,
    delivery,
    ranking,
    store,
    changes: new JobChanges(queue, new JobEndings(queue)),
  };
}

class Model {
  nowMs = 0;
  clock = { monotonicMs: () => this.nowMs, nowMs: () => this.nowMs };
  gate = { values: { paused: false, maxRunning: 12, maxRunningPerKey: 2 }, giveBack() {} };
  counts = { removed: 0 };
  stored = { position: { offset: 0, progress: null }, pages: new Map(), ended: new Map() };
  /** "done" or "removed", by offset. */
  ended = new Map();
  /** The attempts of the jobs that the worker holds, by offset. */
  running = new Map();
  started = new Set();
  holder = new QueueHolder({ groupId: "group", memberId: "worker" }, false);

  constructor(seed, { isPrioritized = false, rankedMax = JOBS, switches = false } = {}) {
    Object.assign(this, { rankedMax, switches });
    this.gate.values.prioritized = isPrioritized;
    let state = seed;
    this.random = (below) => {
      state = (state * 48_271) % 2_147_483_647;
      return state % below;
    };
    Object.assign(this, logOf(this.random));
    this.leader = openLeader(this);
  }

  runningOf(key) {
    return [...this.running.keys()].filter((offset) => this.keys[offset] === key).length;
  }

  mayRun(offset) {
    const key = this.keys[offset];
    const hasPlace = key === null || this.runningOf(key) < this.gate.values.maxRunningPerKey;
    const isFree = !this.ended.has(offset) && !this.running.has(offset);
    return isFree && hasPlace && this.running.size < this.gate.values.maxRunning;
  }

  isDue(offset) {
    const { window } = this.leader;
    const range = window.find(offset) ?? window.parked.find(offset);
    return range?.holder !== undefined || (range?.untilMs ?? 0) <= this.nowMs;
  }

  /** No job that could run may be more urgent, or be as urgent and older with the same key. */
  checkTurn(offset) {
    const { keys, priorities } = this;
    const goesBefore = (other) =>
      priorities[other] < priorities[offset] ||
      (!this.switches &&
        priorities[other] === priorities[offset] &&
        keys[other] === keys[offset] &&
        other < offset &&
        !this.started.has(other));
    expect(keys.findIndex((_, it) => goesBefore(it) && this.mayRun(it) && this.isDue(it))).toBe(-1);
  }

  async fetch() {
    const limits = { maxRecords: 1 + this.random(8), maxBytes: 1e9, isExact: true, isFirst: true };
    const { acquired } = await this.leader.delivery.take(this.holder, limits);
    for (const { attempt, first, interruptions, last } of acquired) {
      for (let offset = first; offset <= last; offset++) {
        if (!this.mayRun(offset)) {
          throw new Error(`offset ${offset} has ended, is running, or exceeds a limit`);
        }
        if (
          this.gate.values.prioritized &&
          this.rankedMax === JOBS &&
          interruptions < 2 &&
          offset % 8 === 0
        ) {
          this.checkTurn(offset);
        }
        this.started.add(offset);
        this.running.set(offset, attempt);
      }
    }
  }

  /** No job may wait for anything but its delay and its own limits. */
  async fetchAll() {
    const { delivery, ranking, store, window } = this.leader;
    do {
      await this.fetch();
      await ranking.catchUp();
      store();
    } while (delivery.hasWork);
    const starved = this.keys.findIndex((_, offset) => this.mayRun(offset) && this.isDue(offset));
    expect(window.isFull ? -1 : starved).toBe(-1);
  }

  settle() {
    const { changes, locks } = this.leader;
    for (const offset of [...this.running.keys()].filter(() => this.random(2) === 0)) {
      this.running.delete(offset);
      const isRemoved = changes.endIfRemoved(this.holder, offset);
      expect(isRemoved).toBe(this.ended.has(offset));
      if (!isRemoved && this.random(4) === 0) {
        locks.settle(one(offset), this.holder, queueActions.release, this.random(3_000));
      } else if (!isRemoved) {
        locks.settle(one(offset), this.holder, queueActions.accept);
        this.ended.set(offset, "done");
      }
    }
  }

  async remove() {
    const offset = this.random(2) === 0 ? this.random(JOBS) : ([...this.running.keys()][0] ?? 0);
    const [result] = await this.leader.changes.apply(jobChanges.remove, [{ offset, timestamp: 1 }]);
    const before = this.ended.get(offset);
    const expected = { done: changeResults.unchanged, removed: changeResults.removedBefore };
    expect(result).toBe(expected[before] ?? changeResults.changed);
    this.ended.set(offset, before ?? "removed");
  }

  async sweep(sweep) {
    const { changes, window } = this.leader;
    const end = Math.min(JOBS, window.start + this.random(200));
    const cleared = this.keys
      .map((_, offset) => offset)
      .filter((offset) => offset < end && !this.ended.has(offset) && !this.running.has(offset));
    const { count, from } = await changes.sweep(sweep, { from: 0, end });
    expect(from).toBe(end);
    if (sweep.change === jobChanges.remove) {
      expect(count).toBe(cleared.length);
      for (const offset of cleared) {
        this.ended.set(offset, "removed");
      }
    }
  }

  /** The worker claims its jobs, and gives up those that the new leader has no room for. */
  failOver() {
    this.ended = new Map(this.stored.ended);
    this.leader = openLeader(this);
    const { changes, window } = this.leader;
    for (const [offset, attempts] of this.running) {
      if (!changes.endIfRemoved(this.holder, offset) && window.bringIn(offset)) {
        window.set(one(offset), { attempts, interruptions: 0, holder: this.holder, untilMs: 1e12 });
      } else {
        this.running.delete(offset);
      }
    }
  }

  checkStates() {
    const { window } = this.leader;
    const stateOf = (offset) => {
      if (window.isUnfinished(offset)) {
        return window.removed.pending.has(offset) ? "removed" : undefined;
      }
      return window.removed.has(offset) ? "removed" : "done";
    };
    expect(this.keys.findIndex((_, offset) => stateOf(offset) !== this.ended.get(offset))).toBe(-1);
  }

  async step() {
    const rare = [
      () => this.failOver(),
      () => this.checkStates(),
      () => this.fetchAll(),
      () => this.sweep({ change: jobChanges.retry, waiting: false, retrying: true }),
      () =>
        this.random(8) === 0 &&
        this.sweep({ change: jobChanges.remove, waiting: true, retrying: true }),
      () =>
        Object.assign(this.gate.values, {
          maxRunningPerKey: [1, 2, 5, Number.POSITIVE_INFINITY][this.random(4)],
        }),
      () =>
        this.switches &&
        Object.assign(this.gate.values, { prioritized: !this.gate.values.prioritized }),
    ];
    this.nowMs += this.random(50);
    await this.fetch();
    await (this.random(3) === 0 ? this.remove() : this.settle());
    await Promise.resolve(rare[this.random(60)]?.());
    if (this.random(3) === 0) {
      this.leader.store();
    }
  }
}

it.each([
  ...[1, 2, 3, 4, 5, 6].map((seed) => [seed, {}]),
  [7, { isPrioritized: true }],
  [8, { isPrioritized: true, rankedMax: 600 }],
  [9, { switches: true }],
])(
  "keeps the limits, ends each job once, and starves none (seed %i, %j)",
  async (seed, options) => {
    const model = new Model(seed, options);
    let mostHeldBack = 0;
    for (let steps = 0; model.ended.size < JOBS; steps++) {
      expect(steps).toBeLessThan(20_000);
      await model.step();
      mostHeldBack = Math.max(mostHeldBack, model.leader.window.parked.count);
    }
    model.checkStates();
    expect(mostHeldBack).toBeGreaterThan(500);
    expect(model.counts.removed).toBeGreaterThan(50);
  },
  60_000,
);
