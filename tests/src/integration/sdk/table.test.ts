import { createTestBroker } from "@millrace/testing";
import * as fc from "fast-check";
import { bytes, Consumer, type Millrace, text } from "millrace";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { z } from "zod";

let broker: Awaited<ReturnType<typeof createTestBroker>>;
let client: Millrace;
let count = 0;

beforeAll(async () => {
  broker = await createTestBroker();
  client = broker.client();
});
afterAll(() => broker.close());

async function newTopic(partitions = 3): Promise<string> {
  const topic = `table-${count++}`;
  await client.admin().createTopic(topic, { partitions, config: { "retention.ms": "7d" } });
  return topic;
}

const sorted = (table: Iterable<[string, unknown]>) => Object.fromEntries(table);

describe("a table", () => {
  it("equals a Map after any writes: at once, in a second table, by its changes, and reloaded", () =>
    fc.assert(
      fc.property(
        fc.array(fc.tuple(fc.constantFrom("a", "b", "", "é😀"), fc.option(fc.nat()))),
        async (writes) => {
          const topic = await newTopic();
          await using table = client.table(topic);
          await using other = client.table(topic);
          const changes = other.changes();
          const model = new Map();
          for (const [key, value] of writes) {
            await (value === null ? table.delete(key) : table.set(key, value));
            value === null ? model.delete(key) : model.set(key, value);
            expect(table.get(key)).toBe(model.get(key));
          }
          await using reloaded = client.table(topic);
          await Promise.all([other.ready(), reloaded.ready()]);
          expect([sorted(other), sorted(reloaded)]).toEqual([sorted(model), sorted(model)]);
          expect(reloaded.size).toBe(model.size);
          await other.close();
          const drawn = new Map();
          for await (const { key, value } of changes) {
            value === undefined ? drawn.delete(key) : drawn.set(key, value);
          }
          expect(sorted(drawn)).toEqual(sorted(model));
        },
      ),
      { numRuns: 15 },
    ));

  it("keeps the order of writes that are not awaited, and gives a late loop the last one", async () => {
    await using table = client.table(await newTopic());
    await table.ready();
    const changes = table.changes();
    await Promise.all(Array.from({ length: 2000 }, (_, index) => table.set("k", index)));
    expect(table.get("k")).toBe(1999);
    expect((await changes.next()).value).toEqual({ key: "k", value: 1999 });
    await table.set("l", 0);
    expect((await changes.next()).value).toEqual({ key: "l", value: 0 });
  });

  it("serializes a key once for a write", async () => {
    let calls = 0;
    const serialize = (key: string) => {
      calls++;
      return key;
    };
    await using table = client.table(await newTopic(1), {
      key: { serialize, deserialize: () => "a" },
    });
    await table.set("a", 1);
    expect(calls).toBe(1);
  });

  it("becomes ready behind a transaction marker, and behind a trimmed log", async () => {
    const topic = await newTopic(2);
    await client.transaction((tx) => tx.send({ topic, partition: 0, key: "a", value: "1" }));
    await client.producer().send({ topic, partition: 1, key: "b", value: "2" });
    await client.admin().deleteRecords(topic, [{ partition: 1, beforeOffset: 1 }]);
    await using table = client.table(topic);
    await table.ready();
    expect(sorted(table)).toEqual({ a: 1 });
  });

  it("lets the later timestamp win for a key in two partitions, also a tombstone's", async () => {
    const topic = await newTopic(2);
    const timestamp = Date.now();
    await client.producer().send(
      [0, 1].flatMap((late) => [
        { topic, key: `set ${late}`, value: "1", partition: 1 - late, timestamp },
        { topic, key: `set ${late}`, value: "2", partition: late, timestamp: timestamp + 1 },
        { topic, key: `gone ${late}`, value: "1", partition: 1 - late, timestamp },
        { topic, key: `gone ${late}`, value: null, partition: late, timestamp: timestamp + 1 },
      ]),
    );
    await using table = client.table(topic);
    await table.ready();
    expect(sorted(table)).toEqual({ "set 0": 2, "set 1": 2 });
  });

  it("holds the records of added partitions after ready(), and the later timestamp wins", async () => {
    const topic = await newTopic(1);
    await using table = client.table(topic);
    await table.ready();
    await using other = broker.client();
    await other.admin().createPartitions(topic, 2);
    const timestamp = Date.now();
    await other.producer().send([
      { topic, partition: 1, key: "new", value: "1", timestamp },
      { topic, partition: 1, key: "moved", value: "1", timestamp },
      { topic, partition: 0, key: "moved", value: "2", timestamp: timestamp + 1 },
    ]);
    await table.ready();
    expect(sorted(table)).toEqual({ new: 1, moved: 2 });
  });

  it("reads back a write to an added partition, with the earlier records there", async () => {
    const topic = await newTopic(1);
    await using table = client.table(topic);
    await table.ready();
    await client.admin().createPartitions(topic, 2);
    const timestamp = Date.now();
    await client.producer().send([
      { topic, partition: 1, key: "moved", value: "1", timestamp },
      { topic, partition: 0, key: "moved", value: "2", timestamp: timestamp + 1 },
    ]);
    const keys = [..."abcdef"];
    await Promise.all(keys.map((key) => table.set(key, key)));
    expect(keys.map((key) => table.get(key))).toEqual(keys);
    expect(table.get("moved")).toBe(2);
  });

  it("deletes a moved key in its former partition too, where compaction would keep it", async () => {
    const topic = await newTopic(1);
    const keys = [..."abcdefgh"];
    await using table = client.table(topic);
    await Promise.all(keys.map((key) => table.set(key, 1)));
    await client.admin().createPartitions(topic, 3, { allowReordering: true });
    await using other = broker.client();
    await using writer = other.table(topic);
    await Promise.all(keys.slice(0, 4).map((key) => writer.set(key, 2)));
    await Promise.all(keys.map((key) => writer.delete(key)));
    const latest = new Map();
    await using consumer = client.consumer({ topics: topic, from: "earliest" });
    for await (const record of consumer.records({ until: "end" })) {
      latest.set(`${record.partition} ${record.keyText()}`, record.value);
    }
    expect(latest.size).toBeGreaterThan(keys.length);
    expect(new Set(latest.values())).toEqual(new Set([null]));
    await Promise.all(keys.map((key) => writer.set(key, 3)));
    await table.ready();
    expect(keys.map((key) => table.get(key))).toEqual(keys.map(() => 3));
  });

  it("tells binary keys apart, and from text", async () => {
    await using table = client.table(await newTopic(), { key: bytes(), value: text() });
    const keys = [[0xff], [0xfe], [0x32, 0x35, 0x35], [0xef, 0xbf, 0xbd]];
    await Promise.all(keys.map((key) => table.set(Uint8Array.from(key), key.join())));
    expect(keys.map((key) => table.get(Uint8Array.from(key)))).toEqual(keys.map(String));
  });

  it("loads again after a gap, serves the earlier values meanwhile, and reports lost keys", async () => {
    const on = vi.spyOn(Consumer.prototype, "on");
    onTestFinished(() => on.mockRestore());
    const topic = await newTopic(1);
    await using table = client.table(topic);
    await table.set("old", 1);
    await table.set("new", 2);
    const changes = table.changes();
    await client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 1 }]);
    const written = table.set("later", 3);
    on.mock.calls.find(([name]) => name === "gap")[1]({ reason: "deleted" });
    expect(table.get("old")).toBe(1);
    await written;
    expect(sorted(table)).toEqual({ new: 2, later: 3 });
    expect((await changes.next()).value).toEqual({ key: "old", value: undefined });
  });
});

describe("a table's errors", () => {
  const codeOf = (work: () => unknown) =>
    Promise.resolve()
      .then(work)
      .catch(({ code }) => code);

  it("name a missing topic, an early read, and a closed table", async () => {
    const missing = client.table("missing");
    expect(await codeOf(() => missing.size)).toBe("INVALID_ARGUMENT");
    expect(await codeOf(() => missing.ready())).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    const table = client.table(await newTopic());
    const ready = codeOf(() => table.ready());
    await table.close();
    expect([await ready, await codeOf(() => table.set("a", 1))]).toEqual(["CLOSED", "CLOSED"]);
  });

  it("stop a table whose topic is deleted", async () => {
    const topic = await newTopic();
    await using table = client.table(topic);
    await table.ready();
    const next = codeOf(() => table.changes().next());
    await client.admin().deleteTopic(topic);
    expect([await next, await codeOf(() => table.size)]).toEqual([
      "UNKNOWN_TOPIC_OR_PARTITION",
      "UNKNOWN_TOPIC_OR_PARTITION",
    ]);
  });

  it("refuse a value or key that does not fit, and store nothing", async () => {
    await using table = client.table(await newTopic(), { value: z.number() });
    for (const [key, value] of [
      ["a", "text"],
      ["a", null],
      [null, 1],
    ]) {
      expect(await codeOf(() => table.set(key, value))).toBe("INVALID_RECORD");
    }
    await table.ready();
    expect(table.size).toBe(0);
  });

  it.each([
    { key: "a", value: "{" },
    { key: null, value: "1" },
  ])("stop reads and loops at the record %j, unless it is skipped", async (invalid) => {
    const topic = await newTopic(1);
    await using strict = client.table(topic);
    await using lenient = client.table(topic, { onInvalid: "skip" });
    await strict.set("a", 1);
    const next = codeOf(() => strict.changes().next());
    await client.producer().send({ topic, ...invalid });
    expect([await next, await codeOf(() => strict.get("a"))]).toEqual([
      "INVALID_RECORD",
      "INVALID_RECORD",
    ]);
    await lenient.ready();
    expect(sorted(lenient)).toEqual({ a: 1 });
  });

  it("keep other keys readable, and end when a later record repairs the key", async () => {
    const topic = await newTopic(1);
    const options = { key: z.string(), value: z.number() };
    await using running = client.table(topic, options);
    await running.set("a", 1);
    await client.producer().send({ topic, key: '"b"', value: '"two"' });
    await using opened = client.table(topic, options);
    for (const table of [running, opened]) {
      await expect(table.ready()).rejects.toMatchObject({
        code: "INVALID_RECORD",
        details: { offset: 1 },
        message: expect.stringContaining('\\"b\\"'),
      });
      expect(table.get("a")).toBe(1);
      for (const read of [() => table.get("b"), () => table.has("b"), () => [...table]]) {
        expect(await codeOf(read)).toBe("INVALID_RECORD");
      }
    }
    await running.set("b", 2);
    await client.producer().send({ topic, key: "no JSON", value: "3" });
    expect(await codeOf(() => running.ready())).toBe("INVALID_RECORD");
    await client.producer().send({ topic, key: "no JSON", value: null });
    await using later = client.table(topic, options);
    for (const table of [running, opened, later]) {
      await table.ready();
      expect(sorted(table)).toEqual({ a: 1, b: 2 });
    }
  });

  it("end a wait and a loop by their signal", async () => {
    await using table = client.table(await newTopic());
    const abort = new AbortController();
    const { signal } = abort;
    const waits = [
      table.ready({ signal }).catch(({ code }) => code),
      table.changes({ signal }).next(),
    ];
    abort.abort();
    expect(await Promise.all(waits)).toEqual(["ABORTED", { done: true, value: undefined }]);
  });
});
