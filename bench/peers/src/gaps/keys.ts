// Keys and tables, beside Redis' streams and the plain path.

import assert from "node:assert/strict";
import { Redis } from "ioredis";
import { callers, type Rig, type Row, range, readAll, type Step } from "./rig.js";

const INDEXED = { "key.index": "true", "retention.ms": "-1" };
const TABLE = { "cleanup.policy": "compact", "key.index": "true" };
/** `Rig.record` gives each of this many keys a record in turn. */
const KEYS = 2_000;
const HISTORY = 10;

export function keyRows(rig: Rig): Row[] {
  const { client } = rig;
  const keyOf = (index: number): string => `key-${(index * 7) % KEYS}`;
  const reads =
    (listLength: number, isLatest = false): Step =>
    async (count) => {
      const topic = await rig.topic(0, INDEXED);
      const producer = rig.closing(client.producer());
      await callers((HISTORY * KEYS) / listLength, 1, (list) =>
        producer.send(range(listLength).map((at) => rig.record(topic, list * listLength + at))),
      );
      const read = async (index: number): Promise<void> => {
        const key = client.key(topic, keyOf(index));
        assert(isLatest ? await key.latest() : (await key.read()).records.length === HISTORY);
      };
      await read(0);
      return () => callers(count, 20, read);
    };
  const xrange =
    (length: number): Step =>
    async (count) => {
      const redis = new Redis({ ...rig.redis, keyPrefix: rig.name() });
      rig.afterTurn(() => redis.flushdb().then(() => redis.quit()));
      await callers(HISTORY * KEYS, 500, (index) =>
        redis.xadd(`key-${index % KEYS}`, "*", "value", JSON.stringify(rig.order(index))),
      );
      return () =>
        callers(count, 20, (index) => redis.xrange(keyOf(index), "-", "+", "COUNT", length));
    };
  const sends: Step = async (count) => {
    const topic = await rig.topic();
    const producer = rig.closing(client.producer());
    return () => callers(count, 50, (index) => producer.send(rig.record(topic, index)));
  };
  const appends: Step = async (count) => {
    const topic = await rig.topic(0, INDEXED);
    const append = (index: number): Promise<unknown> =>
      client
        .key(topic, `new-${index}`)
        .append({ value: rig.record(topic, index).value }, { expect: "none" });
    return () => callers(count, 50, append);
  };
  const writes =
    (isUpdate: boolean): Step =>
    async (count) => {
      const table = rig.closing(client.table(await rig.topic(KEYS, TABLE)));
      await table.ready();
      return () =>
        callers(count, 50, (index) =>
          isUpdate
            ? table.update(keyOf(index), () => rig.order(index))
            : table.set(keyOf(index), rig.order(index)),
        );
    };
  const load: Step = async (count) => {
    const topic = await rig.topic(count, TABLE);
    return () => rig.closing(client.table(topic)).ready();
  };
  const intoMap: Step = async (count) => {
    const consumer = client.consumer({ topics: await rig.topic(count), from: "earliest" });
    const entries = new Map<unknown, unknown>();
    return () => readAll(consumer, count, (record) => entries.set(record.keyText(), record.json()));
  };
  const rows: [string, number, Step, Row["baseline"]][] = [
    ["read of ten records from full batches", 3_000, reads(1_000), ["small batches", reads(20)]],
    ["read of ten records", 3_000, reads(20), ["Redis XRANGE", xrange(HISTORY)]],
    ["latest", 5_000, reads(20, true), ["Redis XRANGE", xrange(1)]],
    ["append", 10_000, appends, ["send", sends]],
    ["table.set", 10_000, writes(false), ["send", sends]],
    ["table.update", 5_000, writes(true), ["table.set", writes(false)]],
    ["a table's load", 60_000, load, ["reading into a Map", intoMap]],
  ];
  return rows.map(([name, items, step, baseline]) => ({
    name: `keys: ${name}`,
    items,
    step,
    baseline,
  }));
}
