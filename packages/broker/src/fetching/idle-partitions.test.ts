import { errorCode } from "@millrace/protocol";
import { describe, expect, it, vi } from "vitest";
import { COMMITTED, type Partition } from "../partitions/partition.js";
import {
  batchOf,
  createTopic,
  fetchRequest,
  offsetsOf,
  produce,
  World,
  wanted,
} from "../testing/simulated-broker.js";
import { FetchSession, FetchSessions } from "./fetch-session.js";
import { IdlePartitions } from "./idle-partitions.js";

const entry = wanted("topic", 5);

function watchedPartition() {
  const watchers = new Set<() => void>();
  const state = {
    highWatermark: 5,
    lastStableOffset: 5,
    logStartOffset: 0,
    leaderEpoch: 1,
    isRemoved: false,
    isLeading: true,
    readableEnd: (isolation: number) =>
      isolation === COMMITTED ? state.lastStableOffset : state.highWatermark,
    watch(watcher: () => void) {
      watchers.add(watcher);
      return () => watchers.delete(watcher);
    },
  };
  const change = (changes: object) => {
    Object.assign(state, changes);
    for (const watcher of [...watchers]) {
      watcher();
    }
  };
  return { partition: state as unknown as Partition, change, watchers };
}

function idlePartition() {
  const { change, partition } = watchedPartition();
  let wakes = 0;
  const idle = new IdlePartitions(() => {
    wakes += 1;
  });
  idle.readWith(COMMITTED);
  idle.makeDue(entry);
  idle.due(0);
  idle.add(entry, partition);
  const at = (nowMs: number) => ({ isVisited: idle.due(nowMs).length === 1, wakes });
  return { at, change };
}

describe("an idle partition", () => {
  it.each([
    ["an append that is not committed", {}, false, 0],
    ["a record", { highWatermark: 6, lastStableOffset: 6 }, true, 1],
    ["a new leader epoch", { leaderEpoch: 2 }, true, 1],
    ["its removal", { isRemoved: true }, true, 1],
    ["a trim", { logStartOffset: 3 }, true, 0],
    ["a resignation", { isLeading: false }, true, 1],
  ])("follows %s", (_, changes, isVisited, wakes) => {
    const { at, change } = idlePartition();
    change(changes);
    expect(at(1)).toEqual({ isVisited, wakes });
  });

  it("wakes a reader of committed records when the transaction ends", () => {
    const { at, change } = idlePartition();
    change({ highWatermark: 6 });
    expect(at(1)).toEqual({ isVisited: true, wakes: 0 });
    change({ highWatermark: 7, lastStableOffset: 7 });
    expect(at(2)).toEqual({ isVisited: true, wakes: 1 });
  });

  it("is visited twice a second", () => {
    const { at } = idlePartition();
    expect([at(499).isVisited, at(500).isVisited]).toEqual([false, true]);
  });

  it.each([
    ["ends", { sessionEpoch: -1 }],
    ["forgets it", { sessionEpoch: 1, forgotten: [entry] }],
    ["moves its offset", { sessionEpoch: 1, partitions: [wanted("topic", 2)] }],
  ])("loses its watcher when the session %s", (_, request) => {
    const sessions = new FetchSessions({ maxSessions: 1, maxPartitions: 9, evictionMs: 1 });
    const call = { owner: {}, nowMs: 0, newId: () => 7 };
    const outcome = sessions.resolve(fetchRequest([entry], { sessionEpoch: 0 }), call);
    const { partition, watchers } = watchedPartition();
    const { idle } = outcome.session;
    idle.add(idle.due(0)[0], partition);
    expect(watchers.size).toBe(1);
    sessions.resolve(fetchRequest([], { sessionId: 7, ...request }), call);
    expect(watchers.size).toBe(0);
  });

  it("keeps its place in the reading order", () => {
    const sessions = new FetchSessions({ maxSessions: 1, maxPartitions: 9, evictionMs: 1 });
    const three = [0, 1, 2].map((partition) => wanted("topic", 5, { partition }));
    const call = { owner: {}, nowMs: 0, newId: () => 7 };
    const { session } = sessions.resolve(fetchRequest(three, { sessionEpoch: 0 }), call);
    const { change, partition } = watchedPartition();
    session.idle.add(session.idle.due(0)[0], partition);
    expect(session.due(1)).toEqual(three.slice(1));
    change({ highWatermark: 6, lastStableOffset: 6 });
    expect(session.due(2)).toEqual(three);
  });

  it("is not even listed for a fetch", () =>
    World.run(async ({ world, client }) => {
      const topicId = await createTopic(client, "t", { partitions: 50 });
      const all = Array.from({ length: 50 }, (_, partition) => wanted(topicId, 0, { partition }));
      const { body } = await client.request("fetch", fetchRequest(all, { sessionEpoch: 0 }));
      const poll = (sessionEpoch: number) =>
        client.request("fetch", fetchRequest([], { sessionId: body.sessionId, sessionEpoch }));
      await poll(1);
      using listed = vi.spyOn(FetchSession.prototype, "wanted");
      await produce(client, topicId, batchOf(world.clientRuntime, ["a"]));
      expect(offsetsOf((await poll(2)).records)).toEqual([[0, 0]]);
      expect(listed).not.toHaveBeenCalled();
    }));

  it("gives a superseded fetch no records from its successor's offset", () =>
    World.run(async ({ world, client }) => {
      const topicId = await createTopic(client, "t");
      await produce(client, topicId, batchOf(world.clientRuntime, ["a"]));
      const atEnd = [wanted(topicId, 1)];
      const { body } = await client.request("fetch", fetchRequest(atEnd, { sessionEpoch: 0 }));
      const session = { sessionId: body.sessionId, maxWaitMs: 60_000 };
      const first = client.request("fetch", fetchRequest([], { sessionEpoch: 1, ...session }));
      await world.simulation.sleep(50);
      const back = fetchRequest([wanted(topicId, 0)], { sessionEpoch: 2, ...session });
      expect(offsetsOf((await client.request("fetch", back)).records)).toEqual([[0, 0]]);
      expect((await first).records).toHaveLength(0);
    }));

  it("ends a session's long poll with a record, and with its topic's deletion", () =>
    World.run(async ({ world, client }) => {
      const topicId = await createTopic(client, "t", { partitions: 2 });
      const both = [wanted(topicId), wanted(topicId, 0, { partition: 1 })];
      const { body } = await client.request("fetch", fetchRequest(both, { sessionEpoch: 0 }));
      const poll = (sessionEpoch: number, moved: typeof both) =>
        client.request(
          "fetch",
          fetchRequest(moved, { sessionId: body.sessionId, sessionEpoch, maxWaitMs: 60_000 }),
        );
      const other = await world.client();

      const first = poll(1, []);
      await world.simulation.sleep(50);
      await produce(other, topicId, batchOf(world.clientRuntime, ["a"]));
      expect(offsetsOf((await first).records)).toEqual([[0, 0]]);

      const second = poll(2, [wanted(topicId, 1)]);
      await world.simulation.sleep(50);
      await other.request("deleteTopics", { topics: ["t"], topicIds: [], timeoutMs: 1000 });
      const deleted = { errorCode: errorCode("UNKNOWN_TOPIC_ID") };
      expect((await second).body.partitions).toMatchObject([deleted, deleted]);
      expect(world.simulation.nowMs).toBeLessThan(10_000);
    }));
});
