import * as fc from "fast-check";
import { text } from "millrace";
import { describe, expect, it } from "vitest";
import { z } from "zod";
import { INDEXED, texts, useKeyedTopics } from "./keyed-topics.js";

const keyed = useKeyedTopics();

describe("reading a key", () => {
  it("equals a list for each key, whoever wrote it, whole and in pages", () =>
    fc.assert(
      fc.property(
        fc.array(
          fc.tuple(
            fc.constantFrom("none", "gzip", "append", "transaction"),
            fc.array(fc.constantFrom("a", "ab", "", "é/😀"), { minLength: 1 }),
          ),
        ),
        fc.integer({ min: 1, max: 4 }),
        async (writes, limit) => {
          const { client } = keyed;
          const topic = await keyed.create({}, 2);
          const sent = [];
          for (const [way, keys] of writes) {
            const records = keys.map((key, at) => ({ topic, key, value: `${sent.length + at}` }));
            sent.push(...records);
            if (way === "append") {
              for (const { key, value } of records) {
                await client.key(topic, key).append({ value }, { expect: "any" });
              }
            } else if (way === "transaction") {
              await client.transaction((tx) => records.forEach(tx.send));
            } else {
              await using producer = client.producer({ compression: way });
              await producer.send([...records, { topic, value: "no key" }]);
            }
          }
          for (const key of ["a", "ab", "", "é/😀", "absent"]) {
            const log = client.key(topic, key);
            const values = sent.filter((record) => record.key === key).map(({ value }) => value);
            const all = await log.read();
            const version = all.records.at(-1)?.version ?? "none";
            expect({ ...all, records: texts(all.records) }).toEqual({
              records: values,
              version,
              hasMore: false,
              mayBeIncomplete: false,
            });
            const latest = await log.latest();
            expect([latest.record?.text(), latest.version]).toEqual([values.at(-1), version]);
            for (let after = "none", at = 0; at <= values.length; at += limit) {
              const page = await log.read({ after, limit });
              expect([texts(page.records), page.hasMore]).toEqual([
                values.slice(at, at + limit),
                at + limit < values.length,
              ]);
              after = page.version;
            }
          }
        },
      ),
      { numRuns: 20 },
    ));

  it("finds a key in the index's files, also after a restart", async () => {
    const topic = await keyed.create({}, 1);
    const producer = keyed.client.producer();
    for (let round = 0; round < 30; round++) {
      await producer.send(
        Array.from({ length: 5_000 }, (_, at) => ({
          topic,
          key: at % 5 ? `${round}-${at}` : "hot",
          value: `${round}`,
        })),
      );
    }
    await keyed.broker.restart();
    expect((await keyed.client.key(topic, "0-1").latest()).record.offset).toBe(1);
    const { records } = await keyed.client.key(topic, "hot").read();
    expect(records.map(({ offset }) => offset)).toEqual(
      Array.from({ length: 30_000 }, (_, at) => 5 * at),
    );
  });

  it("says that a trim may have shortened the history", async () => {
    const topic = await keyed.create({}, 1);
    const log = keyed.client.key(topic, "a");
    await log.append([{ value: "1" }, { value: "2" }, { value: "3" }], { expect: "none" });
    await keyed.client.admin().deleteRecords(topic, [{ partition: 0, beforeOffset: 1 }]);
    const { mayBeIncomplete, records } = await log.read();
    expect([texts(records), mayBeIncomplete]).toEqual([["2", "3"], true]);
    expect(await log.read({ after: records[0].version })).toMatchObject({ mayBeIncomplete: false });
  });

  it("refuses a history beyond 32 MiB, and gives it in parts", async () => {
    const log = keyed.client.key(await keyed.create(), "a");
    for (let count = 0; count < 40; count++) {
      await log.append({ value: new Uint8Array(1_000_000) }, { expect: "any" });
    }
    await expect(log.read()).rejects.toMatchObject({ code: "HISTORY_TOO_LARGE" });
    const first = await log.read({ limit: 100 });
    const rest = await log.read({ after: first.version });
    expect([first.hasMore, first.records.length + rest.records.length]).toEqual([true, 40]);
  });

  it("knows no version of an earlier topic, even with the same record", async () => {
    const { client } = keyed;
    const topic = await keyed.create();
    const record = { topic, key: "a", value: "1", timestamp: Date.now() };
    const log = client.key(topic, "a");
    await client.producer().send(record);
    const { version } = await log.read();
    await client.admin().deleteTopic(topic);
    await client.admin().createTopic(topic, { partitions: 3, config: INDEXED });
    await client.producer().send(record);
    await expect(log.read({ after: version })).rejects.toMatchObject({ code: "VERSION_LOST" });
    await expect(log.append({ value: "2" }, { expect: version })).rejects.toMatchObject({
      code: "VERSION_CONFLICT",
    });
  });

  it("gives a typed topic's values, and checks them", async () => {
    const topic = keyed.client.topic(await keyed.create(), {
      key: text(),
      value: z.object({ amount: z.number() }),
      register: true,
    });
    const log = keyed.client.key(topic, "a");
    const { version } = await log.append({ value: { amount: 1 } }, { expect: "none" });
    await expect(log.append({ value: { amount: "2" } }, { expect: version })).rejects.toMatchObject(
      { code: "INVALID_RECORD" },
    );
    expect((await log.read()).records).toMatchObject([{ key: "a", value: { amount: 1 }, version }]);
  });
});

describe("key.index", () => {
  const turnOn = (topic) =>
    keyed.client.admin().alterConfig({ topic }, { set: { "key.index": "true" } });

  it("is needed, and covers the earlier records when it is turned on", async () => {
    const topic = await keyed.create({ "key.index": "false" });
    const record = { topic, key: "a", value: "1", recordId: "first" };
    await keyed.client.producer().send(record);
    const log = keyed.client.key(topic, "a");
    await expect(log.read()).rejects.toThrow(`millrace topics alter ${topic} --set key.index=true`);
    await turnOn(topic);
    expect(await keyed.client.producer().send(record)).toMatchObject({ duplicate: true });
    expect(texts((await log.read()).records)).toEqual(["1"]);
  });

  it("is refused for a topic with a key in two partitions", async () => {
    const topic = await keyed.create({ "key.index": "false" });
    await keyed.client
      .producer()
      .send([0, 1].map((partition) => ({ topic, partition, key: "a", value: "" })));
    await expect(turnOn(topic)).rejects.toMatchObject({ code: "INVALID_CONFIG" });
    await expect(keyed.client.key(topic, "a").read()).rejects.toThrow(
      "is not in the partition of its key",
    );
  });

  it("refuses more partitions, and a record in the wrong one", async () => {
    const topic = await keyed.create();
    await expect(keyed.client.admin().createPartitions(topic, 4)).rejects.toMatchObject({
      code: "POLICY_VIOLATION",
    });
    const { partition } = await keyed.client.producer().send({ topic, key: "a", value: "" });
    const misplaced = { topic, key: "a", value: "x".repeat(2_000), partition: (partition + 1) % 3 };
    for (const [compression, delayMs] of [["none"], ["gzip"], ["none", 1_000]]) {
      await expect(
        keyed.client.producer({ compression }).send({ ...misplaced, delayMs }),
      ).rejects.toThrow(/murmur2_random.*compatibilityPartitioner/);
    }
  });
});
