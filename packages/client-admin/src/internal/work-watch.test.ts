import { describe, expect, test } from "vitest";
import type { ClusterTraffic } from "../cluster-watch.js";
import { clusterFigures, topicState } from "./cluster-figures.js";
import { WorkWatch, type WorkWatchOptions } from "./work-watch.js";

const HOUR = 3_600_000;

/** One group on one partition with 10 records, and topics whose first record may be a letter. */
function setUp(change = {}) {
  const state = {
    nowMs: 10 * HOUR,
    committed: 4,
    committedAtMs: 9 * HOUR,
    recordAtMs: (9 * HOUR) as number | null,
    end: 10,
    reads: 0,
    seesAll: true,
    isOffline: false,
    running: 0,
    retentionMs: -1,
    cleanup: { "cleanup.policy": "delete", "delete.retention.ms": "0" },
    offsetsRetention: { source: "default", value: "10080" },
    /** Makes the group a queue. */
    settings: undefined as object | undefined,
    report: {},
    failure: undefined as Error | undefined,
    ...change,
  };
  const place = { topic: "orders", partition: 0 };
  const watch = new WorkWatch({
    clock: { nowMs: () => state.nowMs, setTimer: () => ({ cancel() {} }) },
    admin: {
      acls: { check: async () => ({ isAllowed: state.seesAll }) },
      queues: { settings: async () => state.settings },
      describeConfigs: async ([resource]: ({ topic: string } | "cluster")[]) => [
        resource === "cluster"
          ? { ok: true, entries: [{ key: "offsets.retention.minutes", ...state.offsetsRetention }] }
          : {
              ok: true,
              name: resource?.topic,
              entries: [
                { key: "retention.ms", value: String(state.retentionMs), source: "topic" },
                ...Object.entries(state.cleanup).map(([key, value]) => ({ key, value })),
              ],
            },
      ],
      describeGroup: async () => ({ state: "stable", members: [] }),
      groupLag: async () => {
        if (state.failure) {
          throw state.failure;
        }
        const { committed: committedOffset, isOffline } = state;
        const queue = state.settings && {
          waiting: 6,
          running: state.running,
          delayed: 0,
          oldestTimestamp: state.recordAtMs,
        };
        return [
          { ...place, committedOffset, queue, endOffset: 10, lag: 10 - committedOffset, isOffline },
        ];
      },
      listGroupOffsets: async () => [
        { ...place, offset: state.committed, committedAtMs: state.committedAtMs },
      ],
      listOffsets: async (_: string, at: string) => [
        { partition: 0, offset: at === "latest" ? state.end : 0 },
      ],
    },
    // They answer as those of 0.7.0 do.
    brokers: {
      group: async () => ({
        commits: [{ ...place, offset: state.committed, committedAtMs: state.committedAtMs }],
        reportOf: () => state.report,
      }),
      queue: async () => new Map(),
      letters: async () =>
        state.end > 10_000
          ? { open: state.end, unread: state.end - 10_000 }
          : { open: 7, unread: 0 },
      recordTimes: async () => new Map(),
    },
    probe: {
      firstRecords: async (ranges: { topic: string }[]) => {
        state.reads += ranges.length;
        const factsOf = (topic: string) =>
          state.recordAtMs && { timestamp: state.recordAtMs, isDeadLetter: topic === "failed" };
        return new Map(ranges.map(({ topic }) => [`${topic}-0`, factsOf(topic)]));
      },
    },
  } as unknown as WorkWatchOptions);
  const read = (memberCount: number, names: string[] = []) =>
    watch.read({
      groups: [{ groupId: "billing", state: "stable", memberCount, lag: 0 }],
      topics: names.map((name) => ({
        name,
        topicId: name,
        records: 10,
        ledCount: 1,
        partitionCount: 1,
      })),
      nodes: [],
    } as unknown as ClusterTraffic);
  const stall = async (memberCount: number) => (await read(memberCount)).groups[0]?.stall;
  return { state, read, stall, watch };
}

const stating = (change: object) => ({
  report: { stated: { waits: [], ageMs: 0, memberForMs: HOUR, ...change } },
});

describe("a group", () => {
  test.each([
    ["is behind without members", 0, {}, "no-members"],
    ["has a member that stopped committing", 1, {}, "no-progress"],
    ["is a paused queue", 1, { settings: { paused: true } }, null],
    ["is a queue with long jobs", 2, { settings: {}, running: 2 }, null],
    ["is a queue with an idle worker", 2, { settings: {}, running: 1 }, "no-progress"],
    ["is a queue at its limit", 2, { settings: { maxRunning: 1 }, running: 1 }, null],
    ["has a paused member of 0.9.0", 1, { report: { held: { isPaused: true } } }, "no-progress"],
    ["has a member that states no wait", 1, stating({}), null],
    ["has a new member that states no wait", 1, stating({ memberForMs: 5_000 }), "no-progress"],
    ["has a member that has fallen silent", 1, stating({ ageMs: 61_000 }), "no-progress"],
    ["waits for its rate limit", 1, { settings: { rateLimit: { max: 1, perMs: HOUR } } }, null],
    ["lags its rate limit", 1, { settings: { rateLimit: { max: 9, perMs: HOUR } } }, "no-progress"],
    ["catches up with old records", 1, { committedAtMs: 10 * HOUR - 5_000 }, null],
    ["was idle and has just got a record", 1, { recordAtMs: 10 * HOUR - 100 }, null],
    ["is up to date without members", 0, { committed: 10 }, null],
    ["has only a transaction marker ahead", 0, { committed: 9, recordAtMs: null }, null],
  ])("that %s", async (_, memberCount, change, expected) => {
    expect(await setUp(change).stall(memberCount)).toBe(expected);
  });

  test.each([
    [1.5 * HOUR, [{ kind: "expiring-jobs", name: "billing" }]],
    [3 * HOUR, []],
    [-1, []],
  ])("that is a paused queue is checked against a retention of %i ms", async (retentionMs, all) => {
    const { read } = setUp({ settings: { paused: true }, retentionMs });
    expect((await read(1)).problems).toMatchObject(all);
  });

  test.each([
    ["compact", 1.5 * HOUR, 4, true],
    ["compact", 3 * HOUR, 4, false],
    ["compact", 1.5 * HOUR, 0, false],
    ["delete", 1.5 * HOUR, 4, false],
  ])(
    "that is an hour behind is warned of tombstones, or not: %s, %i ms, offset %i",
    async (policy, ms, committed, isWarned) => {
      const cleanup = { "cleanup.policy": policy, "delete.retention.ms": String(ms) };
      const { problems } = await setUp({ cleanup, committed }).read(1);
      expect(problems.some(({ kind }) => kind === "expiring-tombstones")).toBe(isWarned);
    },
  );

  test.each([
    ["three days", { nowMs: 81 * HOUR }, false],
    ["four days", { nowMs: 105 * HOUR }, true],
    ["four days, with nothing to read", { nowMs: 105 * HOUR, committed: 10 }, false],
    ["most of a chosen retention", { offsetsRetention: { source: "cluster", value: "90" } }, true],
  ])("that has been idle for %s is warned of an expiry, or not", async (_, change, isWarned) => {
    const { problems } = await setUp(change).read(0);
    expect(problems.some(({ kind }) => kind === "expiring-offsets")).toBe(isWarned);
  });

  test("that commits the same offset again and again stalls", async () => {
    const { stall, state } = setUp({ committedAtMs: 10 * HOUR });
    expect(await stall(1)).toBeNull();
    state.nowMs += 61_000;
    state.committedAtMs = state.nowMs;
    expect(await stall(1)).toBe("no-progress");
  });

  test("that advances without members works", async () => {
    const { stall, state } = setUp({ committedAtMs: 10 * HOUR });
    await stall(0);
    state.committed += 1;
    expect(await stall(0)).toBeNull();
  });

  test("without a recent commit is reported when the age of its records is unknown", async () => {
    expect((await setUp({ recordAtMs: -1 }).read(1)).problems).toMatchObject([
      { kind: "unchecked", name: "billing" },
    ]);
    const working = setUp({ recordAtMs: -1, committedAtMs: 10 * HOUR });
    expect((await working.read(1)).problems).toEqual([]);
  });

  test("has no lag while a partition has no leader", async () => {
    expect((await setUp({ isOffline: true }).read(1)).groups).toMatchObject([
      { lag: null, failure: expect.stringContaining("orders-0") },
    ]);
  });

  test("that cannot be read has no lag, and is reported", async () => {
    expect(await setUp({ failure: new Error("refused") }).read(1)).toMatchObject({
      groups: [{ lag: null, stall: null }],
      problems: [{ kind: "unchecked" }],
    });
  });
});

test("groups beyond the first 200 get the coordinator's figure", async () => {
  const groups = Array.from({ length: 201 }, (_, lag) => ({ groupId: `g${lag}`, lag }));
  const reading = await setUp().watch.read({
    groups,
    nodes: [],
    topics: [],
  } as unknown as ClusterTraffic);
  expect(reading.groups.filter(({ isEstimate }) => isEstimate)).toMatchObject([{ groupId: "g0" }]);
});

test("a topic is not online while a partition has no leader", () => {
  const topic = { state: "online", ledCount: 2, partitionCount: 3 };
  expect(topicState(topic as Parameters<typeof topicState>[0])).toBe("leaderless");
});

test("dead letters are recognised by their headers, whatever the topic is called", async () => {
  const { deadLetters, problems } = await setUp({ committed: 10 }).read(1, ["failed", "deadlines"]);
  expect(deadLetters).toEqual([{ topic: "failed", open: 7, isUpperBound: false, failure: null }]);
  expect(problems).toMatchObject([{ kind: "dead-letters", name: "failed" }]);
});

test("a dead letter past half of its retention is announced", async () => {
  const { deadLetters } = await setUp({ retentionMs: 1.5 * HOUR }).read(1, ["failed"]);
  expect(deadLetters).toMatchObject([{ open: 7, isExpiring: true }]);
});

test("a large dead-letter topic is counted from its offsets", async () => {
  const { deadLetters } = await setUp({ end: 1e6 }).read(1, ["failed"]);
  expect(deadLetters).toMatchObject([{ open: 1e6, isUpperBound: true }]);
});

test("the figures show the fullest disk, and leave out internal topics and groups", () => {
  const traffic = {
    nodes: [900, 5, 700].map((free) => ({ series: { diskFreeBytes: [free] }, clients: [] })),
    topics: [true, false].map((isInternal) => ({ isInternal, partitionCount: 3, sizeBytes: 1 })),
    groups: ["a", "a", "millrace-dead-letters-x"].map((groupId) => ({ groupId })),
  } as unknown as ClusterTraffic;
  expect(clusterFigures(traffic)).toMatchObject({
    diskFreeBytes: 5,
    topicCount: 1,
    partitionCount: 3,
    groupCount: 1,
  });
});

test("a second reading fetches no record again", async () => {
  const { read, state } = setUp();
  const first = await read(1, ["failed"]);
  state.reads = 0;
  expect(await read(1, ["failed"])).toEqual(first);
  expect(state.reads).toBe(0);
});

test("a reading says that ACLs may hide groups and topics", async () => {
  const { problems } = await setUp({ committed: 10, seesAll: false }).read(1);
  expect(problems).toMatchObject([{ kind: "unchecked" }, { kind: "unchecked" }]);
});

test("a topic that exceeds its retention on several nodes is named once", async () => {
  const node = { exceededRetention: [{ topic: "logs", key: "retention.bytes" }] };
  const traffic = { groups: [], nodes: [node, undefined, node], topics: [] };
  const { problems } = await setUp().watch.read(traffic as unknown as ClusterTraffic);
  expect(problems).toMatchObject([{ kind: "exceeded-retention", name: "logs" }]);
});
