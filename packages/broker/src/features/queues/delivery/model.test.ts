// Runs a queue's real parts over a log in memory, and compares them with a model. Workers, users,
// writes and changes of leader act at random.

import {
  changeResults,
  jobChanges,
  patchBatchPosition,
  queueActions,
  RecordBatchBuilder,
} from "@millrace/protocol";
import { Simulation } from "@millrace/simulation";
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
const RATE = { max: 5, perMs: 100 };
const PAUSES = [["big-0"], ["big-1", "small-3"], undefined].map((keys) =>
  keys?.map((key) => Buffer.from(key)),
);
const one = (offset) => ({ first: offset, last: offset });

/** Most jobs have one of two keys, in long runs. A tenth have none. */
function logOf(random, keyAt) {
  const keys = [];
  const priorities = [];
  const batches = [];
  while (keys.length < JOBS) {
    const builder = new RecordBatchBuilder();
    const baseOffset = keys.length;
    const usual = `big-${random(2)}`;
    for (let left = 1 + random(2) * random(300); left > 0 && keys.length < JOBS; left--) {
      const key = [null, `small-${random(20)}`][random(10)];
      keys.push(keyAt?.(keys.length) ?? (key === undefined ? usual : key));
      priorities.push(
        keyAt ? 7 : [0, 1, 7, 1_023, keys.length % 1_024][((keys.length * 7) % 11) % 5],
      );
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
    attempts: {
      succeeded: nothing,
      failed: nothing,
      emptied: nothing,
      usedTokens: nothing,
      tokensUsedAgoMs: 0,
    },
    notes: new JobNotes().of("group", partition),
    ...{ isolation: () => 1, awaitsClaims: () => false, nowMs: clock.monotonicMs },
    ...{ wake: nothing, wakeAt: nothing, storeLater: nothing, assertOpen: nothing, warn: nothing },
    noteRemoved: nothing,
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
  world.plant?.(keyLimit, queue);
  world.ledSinceMs = world.nowMs;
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
  /** The time of each key's last start. */
  startsMs = new Map();
  holder = new QueueHolder({ groupId: "group", memberId: "worker" }, false);

  constructor(seed, { isPrioritized = false, rankedMax = JOBS, keyAt, values, ...options } = {}) {
    Object.assign(this, { rankedMax, ...options });
    this.set({ prioritized: isPrioritized, ...values });
    let state = seed;
    this.random = (below) => {
      state = (state * 48_271) % 2_147_483_647;
      return state % below;
    };
    Object.assign(this, logOf(this.random, keyAt));
    this.leader = openLeader(this);
  }

  set(values) {
    this.gate.values = { ...this.gate.values, ...values };
  }

  /** The model's rates have a bucket of one token, which is empty at a new leader. */
  isFree(key) {
    const { limitPerKey: rate, maxRunningPerKey, pausedKeys = [] } = this.gate.values;
    const sinceMs = this.nowMs - Math.max(this.ledSinceMs, this.startsMs.get(key) ?? 0);
    return (
      !pausedKeys.some((paused) => `${paused}` === key) &&
      (rate === undefined || sinceMs >= rate.perMs / rate.max) &&
      this.runningOf(key) < (maxRunningPerKey ?? Number.POSITIVE_INFINITY)
    );
  }

  runningOf(key) {
    return [...this.running.keys()].filter((offset) => this.keys[offset] === key).length;
  }

  mayRun(offset) {
    const key = this.keys[offset];
    const hasPlace = key === null || this.isFree(key);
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
        this.startsMs.set(this.keys[offset], this.nowMs);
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
    const { count, from } = await changes.sweep(sweep, { from: 0, to: end });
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
      () => this.set({ maxRunningPerKey: [1, 2, 5, Number.POSITIVE_INFINITY][this.random(4)] }),
      () => this.switches && this.set({ prioritized: !this.gate.values.prioritized }),
      () => this.pauses && this.set({ pausedKeys: PAUSES[this.random(PAUSES.length)] }),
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

async function finish(model) {
  let mostHeldBack = 0;
  for (let steps = 0; model.ended.size < JOBS; steps++) {
    expect(steps).toBeLessThan(20_000);
    await model.step();
    mostHeldBack = Math.max(mostHeldBack, model.leader.window.parked.count);
  }
  model.checkStates();
  return mostHeldBack;
}

it.each([
  ...[1, 2, 3, 4, 5, 6].map((seed) => [seed, {}]),
  [7, { isPrioritized: true }],
  [8, { isPrioritized: true, rankedMax: 600 }],
  [9, { switches: true }],
  [10, { pauses: true }],
  [11, { values: { limitPerKey: RATE } }],
  [12, { isPrioritized: true, pauses: true, values: { limitPerKey: RATE } }],
  [13, { switches: true, pauses: true, values: { limitPerKey: RATE } }],
])(
  "keeps the limits, ends each job once, and starves none (seed %i, %j)",
  async (seed, options) => {
    const model = new Model(seed, options);
    expect(await finish(model)).toBeGreaterThan(500);
    expect(model.counts.removed).toBeGreaterThan(50);
  },
  60_000,
);

/** Runs all jobs, one at a time. Returns the number of starts before that of the last job, whose key is new. */
async function startsBeforeNewKey(keyCount, options) {
  const keyAt = (offset) => (offset === JOBS - 1 ? "new" : `busy-${offset % keyCount}`);
  const values = { maxRunning: 1, maxRunningPerKey: 4 };
  const model = new Model(1, { ...options, keyAt, values });
  while (model.ended.size < JOBS) {
    await model.fetch();
    for (const offset of model.running.keys()) {
      model.leader.locks.settle(one(offset), model.holder, queueActions.accept);
      model.ended.set(offset, "done");
    }
    model.running.clear();
    model.leader.store();
    if (model.ended.size === options.failsAt) {
      options.failsAt = undefined;
      model.failOver();
    }
  }
  const order = [...model.started];
  for (let key = 0; key < keyCount; key++) {
    const own = order.filter((offset) => model.keys[offset] === `busy-${key}`);
    expect(own).toEqual(own.toSorted((first, second) => first - second));
  }
  return order.indexOf(JOBS - 1);
}

it.each([
  [1, {}],
  [20, {}],
  [20, { failsAt: 10 }],
  [20, { isPrioritized: true }],
  [20, { isPrioritized: true, failsAt: 10 }],
  [500, {}],
  [500, { isPrioritized: true }],
])(
  "starts a new key's job after about one start of each of %i busy keys (%j)",
  async (keyCount, options) => {
    // Each key's first job starts in its place, and 16 jobs return at once.
    const rounds = options.isPrioritized ? 2 : 1;
    const most = rounds * keyCount + 2 * 16 + (options.failsAt ?? 0);
    expect(await startsBeforeNewKey(keyCount, { ...options })).toBeLessThanOrEqual(most);
  },
);

it.each([false, true])(
  "notices the planted bug that keys take no turns (prioritized: %s)",
  async (isPrioritized) => {
    const plant = (keyLimit) => Object.assign(keyLimit, { yieldsTurn: () => false });
    expect(await startsBeforeNewKey(20, { isPrioritized, plant })).toBe(JOBS - 1);
  },
);

/** Shows the limit other settings than those of the model. */
const without = (name) => (_, queue) => {
  const { gate } = queue;
  const shown = new WeakMap();
  const valuesOf = (values) =>
    shown.get(values) ?? shown.set(values, { ...values, [name]: undefined }).get(values);
  queue.gate = {
    ...gate,
    get values() {
      return valuesOf(gate.values);
    },
  };
};

it.each([
  ["a paused key runs", { pauses: true, plant: without("pausedKeys") }, /exceeds a limit/],
  [
    "a key has no rate",
    { values: { limitPerKey: RATE }, plant: without("limitPerKey") },
    /exceeds a limit/,
  ],
  [
    "a key rests for ever",
    {
      values: { limitPerKey: RATE },
      plant: (_, { window }) => Object.assign(window.parked.subqueues, { lineUp() {} }),
    },
    /to be -1/,
  ],
])("notices the planted bug that %s", async (_, options, message) => {
  await expect(finish(new Model(10, options))).rejects.toThrow(message);
});
