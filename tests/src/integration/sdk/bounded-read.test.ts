import type { Consumer, ConsumerIterationOptions, Millrace } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it } from "vitest";
import { simulated } from "./sdk-world.js";

const topic = "t";
const earliest = { topics: topic, from: "earliest" } as const;

/** Writes the words as one batch. */
const write = (client: Millrace, words: string, partition = 0, more = {}) =>
  client.producer().send(words.split(" ").map((value) => ({ topic, partition, value, ...more })));

async function create(client: Millrace, ...partitions: string[]) {
  await client.admin().createTopic(topic, { partitions: partitions.length });
  for (const [partition, words] of partitions.entries()) {
    await (words && write(client, words, partition));
  }
}

async function read(
  consumer: Consumer,
  until: ConsumerIterationOptions["until"] = "end",
  each: (value: string | null) => unknown = () => {},
) {
  const values = [];
  for await (const record of consumer.records({ until })) {
    values.push(record.text());
    await each(record.text());
  }
  return values.sort().join(" ");
}

describe("a loop with until", () => {
  it("ends at the ends of its start, and the next loop continues there", () =>
    simulated(async ({ client }) => {
      await create(client, "a b", "", "c");
      const consumer = client.consumer(earliest);
      expect(await read(consumer, "end", (value) => write(client, `${value}2`, 1))).toBe("a b c");
      expect(await read(consumer)).toBe("a2 b2 c2");
      expect(await read(consumer)).toBe("");
      await write(client, "d");
      for await (const record of consumer) {
        expect(record.text()).toBe("d");
        break;
      }
    }));

  it("cuts a batch at an offset, and waits for an offset in the future", () =>
    simulated(async ({ client, sleep }) => {
      await create(client, "a b c d", "x");
      const consumer = client.consumer(earliest);
      const batches = [];
      for await (const batch of consumer.batches({ until: [{ topic, partition: 0, offset: 2 }] })) {
        batches.push([batch.firstOffset, batch.lastOffset, [...batch].length]);
      }
      expect(batches).toEqual([[0, 1, 2]]);
      const reading = read(consumer, { offset: 3 });
      await sleep(5_000);
      await write(client, "y z z2", 1);
      expect(await reading).toBe("c x y z");
      expect(await read(consumer, await consumer.endOffsets())).toBe("d z2");
    }));

  it("ends before a time, or else at the end", () =>
    simulated(async ({ client, world }) => {
      await create(client, "", "");
      const timestamp = world.simulation.node("app-0").runtime().clock.nowMs();
      await write(client, "a", 0, { timestamp: timestamp - 1 });
      await write(client, "b", 0, { timestamp });
      await write(client, "c", 1, { timestamp: timestamp - 1 });
      expect(await read(client.consumer(earliest), { timestamp })).toBe("a c");
    }));

  it("passes markers and aborted records, and waits for an open transaction", () =>
    simulated(async ({ client, connect, sleep }) => {
      await create(client, "", "");
      await client.admin().createTopic("small", { config: { "max.message.bytes": 200 } });
      const both = (value: string) => [0, 1].map((partition) => ({ topic, partition, value }));
      await client.transaction((tx) => both("a").map((record) => tx.send(record)));
      const aborted = client.transaction((tx) => {
        tx.send({ topic, partition: 0, value: "never" });
        tx.send({ topic: "small", value: "x".repeat(300) });
      });
      await expect(aborted).rejects.toMatchObject({ code: "RECORD_TOO_LARGE" });
      const consumer = client.consumer(earliest);
      const all = client.consumer({ ...earliest, isolation: "uncommitted" });
      expect(await read(consumer, await all.endOffsets())).toBe("a a");

      const slow = connect();
      const cluster = Client.clusterOf(slow);
      const request = cluster.request.bind(cluster);
      cluster.request = async (target, name, ...rest) => {
        await (name === "endTxn" && sleep(3_000));
        return request(target, name, ...rest);
      };
      const open = slow.transaction((tx) => both("b").map((record) => tx.send(record)));
      await sleep(1_000);
      await write(client, "c");
      expect(await read(consumer)).toBe("b b c");
      await open;
    }));

  it("passes expired records, trimmed partitions and compacted offsets", () =>
    simulated(async ({ client, sleep }) => {
      await create(client, "a", "b c", "d e");
      await write(client, "old", 0, { ttlMs: 1_000 });
      const consumer = client.consumer({ topics: topic, from: { offset: 0 } });
      await client.admin().deleteRecords(topic, [
        { partition: 1, beforeOffset: 2 },
        { partition: 2, beforeOffset: 1 },
      ]);
      await sleep(2_000);
      expect(await read(consumer)).toBe("a e");

      const config = { "cleanup.policy": "compact", "segment.ms": 1_000 };
      await client.admin().createTopic("c", { config });
      for (const value of ["1", "2", "3", "4"]) {
        await client.producer().send({ topic: "c", key: "k", value });
        await sleep(60_000);
      }
      const compacted = client.consumer({ topics: "c", from: "earliest" });
      expect(await read(compacted, { offset: 1 })).toBe("");
      expect(compacted.position("c", 0)).toBeGreaterThanOrEqual(1);
      expect(await read(compacted)).toMatch(/4$/);
    }));

  it("follows seeks, and waits for a paused partition", () =>
    simulated(async ({ client, sleep }) => {
      await create(client, "a b", "c");
      const consumer = client.consumer(earliest);
      await consumer.ready();
      consumer.pause([{ topic, partition: 1 }]);
      let seeks = 0;
      const reading = read(consumer, "end", (value) => {
        if (value === "b" && seeks++ === 0) {
          consumer.seek(topic, 0, "earliest");
        }
      });
      await sleep(10_000);
      expect(consumer.health().partitions).toMatchObject([
        { state: "paused", reason: "no-loop" },
        { state: "paused", reason: "user" },
      ]);
      consumer.resume();
      expect(await reading).toBe("a a b b c");
    }));

  it("frees the buffer of records beyond the bound", () =>
    simulated(async ({ client }) => {
      const words = `a ${"x".repeat(2_000)}`;
      await create(client, words, words, words, words);
      const consumer = client.consumer({ ...earliest, maxPrefetchBytes: 1_000 });
      for (const partition of [0, 1, 2, 3]) {
        await write(client, words, partition);
      }
      expect(await read(consumer, { offset: 1 })).toBe("a a a a");
      expect((await read(consumer)).split(" ")).toHaveLength(12);
    }));

  it("leaves added partitions to the next loop", () =>
    simulated(async ({ client, connect, sleep }) => {
      await create(client, "a b");
      const other = connect();
      const grow = async (count: number) => {
        await other.admin().createPartitions(topic, count);
        await write(other, `p${count}`, count - 1);
      };
      const consumer = client.consumer(earliest);
      const values = await read(consumer, "end", async (value) => {
        await (value === "a" && grow(2).then(() => sleep(40_000)));
      });
      expect(values).toBe("a b");
      await grow(3);
      expect(await read(consumer)).toBe("p2 p3");
    }));

  it.each([
    [undefined, false],
    [undefined, true],
    ["g", false],
    ["g", true],
  ])("throws for a topic that is deleted first (group %s, recreated %s)", (group, isRecreated) =>
    simulated(async ({ client, connect }) => {
      await create(client, "a");
      const other = connect();
      const reading = read(client.consumer({ ...earliest, group }), { offset: 2 }, async () => {
        await other.admin().deleteTopic(topic);
        await (isRecreated && create(other, "x y z"));
      });
      await expect(reading).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    }),
  );

  it("reads a topic that was recreated between two loops, with a gap", () =>
    simulated(async ({ client, connect }) => {
      await create(client, "a b c");
      const consumer = client.consumer(earliest);
      const gaps: string[] = [];
      consumer.on("gap", ({ reason }) => gaps.push(reason));
      await read(consumer);
      const ends = await consumer.endOffsets();
      const other = connect();
      await other.admin().deleteTopic(topic);
      await create(other, "x");
      expect([await read(consumer), gaps]).toEqual(["x", ["recreated"]]);
      await expect(read(consumer, ends)).rejects.toMatchObject({ details: { topic } });
    }));

  it("commits nothing beyond the bound", () =>
    simulated(async ({ client }) => {
      await create(client, "a b c", "d");
      const first = client.consumer({ ...earliest, group: "g" });
      expect(await read(first, [{ topic, partition: 0, offset: 2 }])).toBe("a b");
      await first.close();
      expect(await read(client.consumer({ ...earliest, group: "g" }))).toBe("c d");
    }));

  it.each([1, 2])("is shared by members that come and go (seed %i)", (seed) =>
    simulated(
      async ({ client, connect, sleep }) => {
        const words = [0, 1, 2, 3, 4, 5].map((p) => [0, 1, 2, 3].map((n) => `${p}.${n}`).join(" "));
        await create(client, ...words);
        const member = async (delayMs: number, workMs: number) => {
          await sleep(delayMs);
          await using consumer = connect().consumer({ ...earliest, group: "g" });
          return await read(consumer, "end", () => sleep(workMs));
        };
        const parts = await Promise.all([member(0, 2_000), member(500, 10), member(3_000, 700)]);
        expect(parts.join(" ").split(" ").filter(Boolean).sort()).toEqual(
          words.join(" ").split(" "),
        );
      },
      { seed, nodes: 3 },
    ),
  );

  it("reports a position beyond the end", () =>
    simulated(async ({ client }) => {
      await create(client, "a");
      const beyond = client.consumer({ topics: topic, from: { offset: 9 } });
      await expect(read(beyond)).rejects.toMatchObject({ code: "OFFSET_OUT_OF_RANGE" });
    }));

  it.each(["consumer", "client"])("throws if its %s closes before the end", (closed) =>
    simulated(async ({ client, connect }) => {
      await create(client, "a");
      await client.producer().send({ topic, value: "b" });
      const own = connect();
      const consumer = own.consumer({ topics: topic });
      const records = consumer.records({ until: "end" });
      await records.next();
      void (closed === "client" ? own : consumer).close();
      await expect(records.next()).rejects.toMatchObject({ code: "CLOSED" });
    }),
  );

  it("begins at the earliest record, unless the consumer has a start already", () =>
    simulated(async ({ client, sleep }) => {
      await create(client, "a");
      await sleep(1_000);
      expect(await read(client.consumer({ topics: topic }))).toBe("a");
      const lists = [];
      const collect = (records) => void lists.push(records.length);
      await client.consumer({ topics: topic }).runBatches(collect, { until: "end" });
      expect(lists).toEqual([1]);
      expect(await read(client.consumer({ topics: topic, from: "latest" }))).toBe("");
      const started = client.consumer({ topics: topic });
      await started.ready();
      expect(await read(started)).toBe("");
    }));

  it("throws at its signal while the broker is away, and reports the stall", () =>
    simulated(async ({ client, sleep, world }) => {
      await create(client, "a");
      const consumer = client.consumer(earliest);
      await consumer.ready();
      world.prod.retire();
      const stop = new AbortController();
      const next = consumer.records({ until: "end", signal: stop.signal }).next();
      await sleep(10_000);
      expect(consumer.health().stalledMs).toBeGreaterThan(0);
      stop.abort();
      await expect(next).rejects.toMatchObject({ code: "ABORTED" });
    }));

  it("refuses bad bounds, and stays usable", () =>
    simulated(async ({ client }) => {
      await create(client, "a");
      const consumer = client.consumer(earliest);
      const place = { topic, partition: 0, offset: 1 };
      const bad = [null, 5, "latest", {}, { offset: -1 }, { timestamp: 1.5 }, new Date(0), place];
      for (const until of [...bad, { offset: 1, timestamp: 1 }, [place, place], [{ topic }]]) {
        expect(() => consumer.records({ until } as never)).toThrow(/until/);
      }
      for (const other of [{ partition: 1 }, { topic: "other" }]) {
        await expect(read(consumer, [{ ...place, ...other }])).rejects.toMatchObject({
          code: "INVALID_ARGUMENT",
        });
      }
      expect(await read(consumer, [])).toBe("");
      expect(await read(consumer)).toBe("a");
    }));
});
