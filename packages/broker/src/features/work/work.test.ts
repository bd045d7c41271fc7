import { RecordBatchBuilder, verdictsOf } from "@millrace/protocol";
import { createSimRuntime } from "@millrace/simulation";
import { describe, expect, test } from "vitest";
import { expiriesOf } from "./expiries.js";
import { LedPositions } from "./led-positions.js";
import { standingsOf } from "./partition-waits.js";

const HOUR = 3_600_000;
const NOW = 1_000 * HOUR;
const place = { topicId: "id", partition: 0 };

/** One group on one partition, whose offset has stood for an hour before six records. */
function groupOf({
  idleMs = HOUR,
  measure = {},
  members = 1,
  offset = 4,
  report,
  type = "consumer",
} = {}) {
  const commit = { offset, committedAtMs: NOW - idleMs, metadata: null };
  return {
    facts: {
      description: { groupId: "g", type, members: Array.from({ length: members }) },
      offsets: {
        standstills: [{ ...place, sinceMs: NOW - idleMs, attempts: 0 }],
        reports: report ? [{ memberId: "m", held: [], ...report }] : [],
      },
    },
    places: [
      {
        ...place,
        topic: "orders",
        commit,
        memberId: members > 0 ? "m" : null,
        measure: {
          endOffset: 10,
          lag: 10 - offset,
          hasRecord: offset < 10,
          ageMs: HOUR,
          waitMs: HOUR,
          ...measure,
        },
      },
    ],
  };
}

const stating = (change) => ({
  report: { stated: { waits: [], ageMs: 0, memberForMs: HOUR, ...change } },
});

describe("a group", () => {
  test.each([
    ["is behind without members", { members: 0 }, "no-worker"],
    ["has a member that stopped committing", {}, "unexplained"],
    [
      "has a paused member",
      { report: { held: [{ ...place, isPaused: true }] } },
      "consumer-paused",
    ],
    ["has a member that states no wait", stating({}), undefined],
    ["has a new member that states no wait", stating({ memberForMs: 5_000 }), "unexplained"],
    ["has a member that has fallen silent", stating({ ageMs: 61_000 }), "unexplained"],
    ["catches up with old records", { idleMs: 5_000 }, undefined],
    ["was idle and has just got an old record", { measure: { waitMs: 100 } }, undefined],
    ["is up to date without members", { members: 0, offset: 10 }, undefined],
    [
      "has only a transaction marker ahead",
      { members: 0, measure: { hasRecord: false } },
      undefined,
    ],
  ])("that %s", (_, change, expected) => {
    const [{ row }] = standingsOf(groupOf(change), NOW);
    expect(verdictsOf(row.waits).find(({ level }) => level)?.reason).toBe(expected);
  });

  test("without a recent commit is uncertain while the age of its records is unknown", () => {
    const isUncertain = (idleMs) =>
      standingsOf(groupOf({ idleMs, measure: { ageMs: null, waitMs: 0 } }), NOW)[0].isUncertain;
    expect([isUncertain(HOUR), isUncertain(0)]).toEqual([true, false]);
  });
});

describe("expiries", () => {
  function expiries(
    change,
    { entries = {}, isChosen = true, log = {}, offsetsRetentionMs = 168 * HOUR } = {},
  ) {
    const broker = {
      config: { entries, groups: { offsetsRetentionMs } },
      controller: { image: { configs: new Map() } },
      holdRules: { queuesOf: () => [], keeps: () => ({ groups: !isChosen }) },
      partitions: { config: () => ({ cleanupPolicy: "delete", ...log }) },
      runtime: { clock: { nowMs: () => NOW } },
    };
    const group = groupOf(change);
    return expiriesOf(
      broker,
      group,
      standingsOf(group, NOW).map(({ row }) => row),
    );
  }

  test.each([
    [1.5 * HOUR, true, ["orders"]],
    [1.5 * HOUR, false, []],
    [3 * HOUR, true, []],
    [-1, true, []],
  ])(
    "of a queue's jobs under a retention of %i ms, chosen: %s",
    (retentionMs, isChosen, topics) => {
      expect(
        expiries({ type: "share" }, { log: { retentionMs }, isChosen }).expiringTopics,
      ).toEqual(topics);
    },
  );

  test.each([
    ["compact", 1.5 * HOUR, 4, ["orders"]],
    ["compact", 3 * HOUR, 4, []],
    ["compact", 1.5 * HOUR, 0, []],
    ["delete", 1.5 * HOUR, 4, []],
  ])("of tombstones: %s, %i ms, offset %i", (cleanupPolicy, deleteRetentionMs, offset, topics) => {
    const log = { cleanupPolicy, deleteRetentionMs };
    expect(expiries({ offset }, { log }).expiringTombstones).toEqual(topics);
  });

  test.each([
    ["three days", { idleMs: 72 * HOUR }, {}, null],
    ["four days", { idleMs: 96 * HOUR }, {}, { inMs: 72 * HOUR, isByAge: false }],
    ["four days, with nothing to read", { idleMs: 96 * HOUR, offset: 10 }, {}, null],
    [
      "most of a chosen retention",
      {},
      { offsetsRetentionMs: 1.5 * HOUR },
      { inMs: HOUR / 2, isByAge: true },
    ],
  ])("of the offsets after %s", (_, change, settings, expected) => {
    expect(expiries({ members: 0, ...change }, settings).offsetExpiry).toEqual(expected);
  });
});

test("a leader learns the age of a tiered record in the background, and reads it once", () => {
  const { runtime, simulation } = createSimRuntime();
  return simulation.run(async () => {
    const batch = new RecordBatchBuilder();
    batch.append({ key: null, value: null, timestamp: runtime.clock.nowMs() });
    const chunks = [batch.build(runtime)];
    let reads = 0;
    const read = async () => {
      reads += 1;
      await simulation.sleep(reads === 1 ? 3_000 : 0);
      return { chunks };
    };
    const partition = {
      ...place,
      logStartOffset: 0,
      lastStableOffset: 1,
      readableEnd: () => 1,
      log: { config: {}, producers: { transactions: { visibleEnd: 1 } } },
      wholeLog: { needsDownload: () => true, prepare: () => undefined, read },
    };
    const positions = new LedPositions({
      partitions: { find: () => ({ ok: true, partition }) },
      runtime,
    });
    const ageMs = async () =>
      (await positions.measure([{ ...place, offset: 0 }], { next() {} }))[0].ageMs;
    expect([await ageMs(), await ageMs()]).toEqual([null, null]);
    await simulation.sleep(3_000);
    expect([await ageMs(), await ageMs(), reads]).toEqual([5_000, 5_000, 2]);
  });
});
