import { silentLogger } from "@millrace/runtime";
import { describe, expect, test } from "vitest";
import type { ClusterTraffic } from "../cluster-watch.js";
import { clusterFigures, topicState } from "./cluster-figures.js";
import { problemsOf } from "./work-problems.js";
import { WorkWatch } from "./work-watch.js";

const HOUR = 3_600_000;

/** One group without members on one partition with 10 records. The topic `failed` has letters. */
function setUp(change = {}) {
  const state = {
    nowMs: 10 * HOUR,
    committed: 4,
    seesAll: true,
    work: {},
    letters: {},
    nodes: [{ letterTopics: ["failed"] }],
    failure: undefined as Error | undefined,
    ...change,
  };
  const place = { topic: "orders", partition: 0 };
  const workOf = (groupId: string) => ({
    groupId,
    memberCount: 0,
    lag: 10 - state.committed,
    progress: state.committed,
    topics: ["orders"],
    late: [],
    missingTopics: [],
    expiringTopics: [],
    expiringTombstones: [],
    partitions:
      state.committed < 10 ? [{ ...place, waits: [{ reason: "no-worker", forMs: HOUR }] }] : [],
    ...state.work,
  });
  const answers = {
    describeCluster: () => ({ brokers: [{ nodeId: 1 }] }),
    describeWork: () =>
      state.failure ? Promise.reject(state.failure) : { groups: [workOf("billing")], next: null },
    countLetters: () => ({ open: 7, unread: 0, deleted: 0, ...state.letters }),
    checkAccess: () => ({ isAllowed: state.seesAll, reasons: [], rules: [] }),
  };
  const clock = {
    nowMs: () => state.nowMs,
    monotonicMs: () => 0,
    setTimer: () => ({ cancel() {} }),
  };
  const watch = new WorkWatch({
    runtime: { clock, logger: silentLogger },
    requestTimeoutMs: 1_000,
    retry: (attempt) => attempt(0),
    request: async (_, api) => ({ body: await answers[api]() }),
  } as never);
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
      nodes: state.nodes,
    } as unknown as ClusterTraffic);
  const stall = async (memberCount: number) => (await read(memberCount)).groups[0]?.stall;
  return { state, read, stall, watch };
}

describe("a group", () => {
  test("whose hold has ended is not called well", async () => {
    expect(await setUp({ committed: 10, work: { hasEndedHold: true } }).stall(0)).toBe(
      "ended-hold",
    );
  });

  test("that advances without members works", async () => {
    const { stall, state } = setUp();
    expect(await stall(0)).toBe("no-members");
    state.committed += 1;
    expect(await stall(0)).toBeNull();
  });

  test("without a recent commit is reported when the age of its records is unknown", async () => {
    const { read } = setUp({ work: { isUncertain: true, partitions: [] } });
    expect((await read(1)).problems).toMatchObject([{ kind: "unchecked", name: "billing" }]);
  });

  test("has no lag while a partition's leader gives no answer, which may have several causes", async () => {
    expect(
      (
        await setUp({
          work: { partitions: [{ topic: "orders", partition: 0, isOffline: true }] },
        }).read(1)
      ).groups,
    ).toMatchObject([
      {
        lag: null,
        failure: "the leader of orders-0 is missing, does not respond, or runs an older release",
      },
    ]);
  });

  test("that is a queue gets no advice to delete it while its topic's readers are unknown", async () => {
    const { watch } = setUp({ work: { type: "share", topics: ["billing"] } });
    const adviceBeside = async (...others: string[]) => {
      const groups = ["billing", ...others].map(
        (groupId) => ({ groupId, state: "empty", memberCount: 0 }) as const,
      );
      return problemsOf(await watch.groups(groups), [])[0]?.message;
    };
    expect(await adviceBeside()).toMatch(/millrace queues delete billing$/);
    expect(await adviceBeside("unchecked")).toMatch(/Start its workers\.$/);
  });

  test("that cannot be read has no lag, and is reported", async () => {
    expect(await setUp({ failure: new Error("refused") }).read(1)).toMatchObject({
      groups: [{ lag: null, stall: null }],
      problems: [{ kind: "unchecked" }],
    });
  });
});

test("a topic is not online while a partition has no leader", () => {
  const topic = { state: "online", ledCount: 2, partitionCount: 3 };
  expect(topicState(topic as Parameters<typeof topicState>[0])).toBe("leaderless");
});

test("dead letters are counted where a broker has found them, whatever the topic is called", async () => {
  const { deadLetters, problems } = await setUp({ committed: 10 }).read(1, ["failed", "deadlines"]);
  expect(deadLetters).toEqual([{ topic: "failed", open: 7, isUpperBound: false, failure: null }]);
  expect(problems).toMatchObject([{ kind: "dead-letters", name: "failed" }]);
});

test("dead letters are asked for by their topic's name while a broker is not upgraded", async () => {
  const { deadLetters } = await setUp({ nodes: [{}] }).read(1, ["mails", "mails-dead"]);
  expect(deadLetters).toMatchObject([{ topic: "mails-dead" }]);
});

test("a dead letter past half of its retention is announced", async () => {
  const { deadLetters } = await setUp({ letters: { isExpiring: true } }).read(1, ["failed"]);
  expect(deadLetters).toMatchObject([{ open: 7, isExpiring: true }]);
});

test("a large dead-letter topic is counted from its offsets", async () => {
  const { deadLetters } = await setUp({ letters: { open: 1e6, unread: 990_000 } }).read(1, [
    "failed",
  ]);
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
