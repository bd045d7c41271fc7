import { gzipSync } from "node:zlib";
import { crc32c } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import type { Consumer } from "../consumer.js";
import { inTime } from "../test-support/in-time.js";
import { type Partition, read } from "../test-support/scripted-cluster.js";

const RECORDS_AT = 61;
const GZIP = 1;

type Lie = (records: Buffer) => {
  readonly codec?: number;
  readonly count?: number;
  readonly payload: Buffer;
};

/** Appends a batch whose header and CRC are right, and whose content is not what they say. */
function appendLie(log: Partition, values: readonly string[], lie: Lie): void {
  const stored = log.append(values);
  const {
    codec = GZIP,
    count = values.length,
    payload,
  } = lie(Buffer.from(stored.bytes.subarray(RECORDS_AT)));
  const batch = Buffer.concat([stored.bytes.subarray(0, RECORDS_AT), payload]);
  batch.writeInt32BE(batch.length - 12, 8);
  batch.writeInt16BE(codec, 21);
  batch.writeInt32BE(count, RECORDS_AT - 4);
  batch.writeUInt32BE(crc32c(batch.subarray(21)), 17);
  stored.bytes = new Uint8Array(batch);
}

const lies: Readonly<Record<string, Lie>> = {
  "no gzip at all": () => ({ payload: Buffer.from("not gzip") }),
  "no records": () => ({ payload: gzipSync("these are no records") }),
  "fewer records than there are": (records) => ({ count: 1, payload: gzipSync(records) }),
  // The first byte is the first record's length, as a varint.
  "more records than there are": (records) => ({
    payload: gzipSync(records.subarray(0, 1 + (records[0] ?? 0) / 2)),
  }),
  "more bytes than a batch may have": () => ({ payload: gzipSync(Buffer.alloc(5_000)) }),
};

async function readBatches(consumer: Consumer, until: string): Promise<string[]> {
  const values: string[] = [];
  for await (const batch of consumer.batches()) {
    values.push(...[...batch].map((record) => record.text() ?? ""));
    if (values.at(-1) === until) {
      break;
    }
  }
  return values;
}

async function run(consumer: Consumer, until: string): Promise<string[]> {
  const values: string[] = [];
  const stop = new AbortController();
  await consumer.run(
    (record) => {
      values.push(record.text() ?? "");
      if (values.at(-1) === until) {
        stop.abort();
      }
    },
    { signal: stop.signal },
  );
  return values;
}

async function readRecords(consumer: Consumer, until: string): Promise<string[]> {
  const values = await read(consumer, 1);
  return values.at(-1) === until ? values : [...values, ...(await readRecords(consumer, until))];
}

describe("a compressed batch that cannot be read", () => {
  const cases = Object.keys(lies).flatMap((name) =>
    [readRecords, readBatches, run].map((how) => [name, how.name, how] as const),
  );

  it.each(cases)("is skipped where the user says so, and told: %s, by %s", (name, _how, how) =>
    inTime({ onCorrupt: "skip", maxDecompressedBytes: 4_000 }, async ({ consumer, gaps, log }) => {
      log.append(["a"]);
      appendLie(log, ["b", "c"], lies[name]!);
      log.append(["d"]);
      const values = await how(consumer, "d");
      expect([values[0], values.at(-1)]).toEqual(["a", "d"]);
      expect(gaps).toMatchObject([{ reason: "corrupt", toOffset: 3 }]);
      expect(gaps[0]?.message).toMatch(/^t-0@\d .*offset 3$/);
    }),
  );

  it.each([...cases, ["a wrong CRC", run.name, run] as const])(
    "a listener of its gap can seek: %s, by %s",
    (name, _how, how) =>
      inTime({ onCorrupt: "skip", maxDecompressedBytes: 4_000 }, async ({ consumer, log }) => {
        log.append(["a"]);
        if (name in lies) {
          appendLie(log, ["b", "c"], lies[name]!);
        } else {
          log.append(["b", "c"]).bytes[RECORDS_AT + 8] ^= 1;
        }
        log.append(["d"]);
        const stopListening = consumer.on("gap", () => {
          stopListening();
          consumer.seek("t", 0, 0);
        });
        const values = await how(consumer, "d");
        expect(values.filter((value) => "ad".includes(value))).toEqual(["a", "a", "d"]);
      }),
  );

  it.each(["close", "abort"])("a listener of its gap can %s a loop at once", (how) =>
    inTime({ onCorrupt: "skip" }, async ({ consumer, log, sleep }) => {
      log.append(["a"]).bytes[RECORDS_AT + 8] ^= 1;
      const stop = new AbortController();
      consumer.on("gap", () => void (how === "close" ? consumer.close() : stop.abort()));
      const ended = consumer.records({ signal: stop.signal }).next();
      expect(await Promise.race([ended, sleep(1_000)])).toMatchObject({ done: true });
    }),
  );

  it("ends the loop otherwise, with its place and the way on, which works", () =>
    inTime({}, async ({ consumer, log }) => {
      log.append(["a"]);
      appendLie(log, ["b", "c"], lies["no gzip at all"]!);
      log.append(["d"]);
      await expect(read(consumer, 2)).rejects.toMatchObject({
        code: "CORRUPT_RECORD",
        message: expect.stringMatching(
          /^CORRUPT_RECORD: t-0@1 .*seek\("t", 0, 3\).*onCorrupt: "skip"/,
        ),
        details: { topic: "t", partition: 0, offset: 1, lastOffset: 2 },
      });
      await expect(read(consumer, 1)).rejects.toMatchObject({ code: "CORRUPT_RECORD" });
      consumer.seek("t", 0, 3);
      expect(await read(consumer, 1)).toEqual(["d"]);
    }));

  it.each(["run", "runBatches"])("ends %s only after the records before it", (method) =>
    inTime({}, async ({ consumer, log }) => {
      log.append(["a", "b", "c"]);
      appendLie(log, ["d", "e"], lies["more records than there are"]!);
      log.append(["f"]);
      const values: string[] = [];
      const running = consumer[method]((taken) => {
        values.push(...[taken].flat().map((record) => record.text()));
      });
      await expect(running).rejects.toMatchObject({
        code: "CORRUPT_RECORD",
        details: { offset: 4 },
      });
      expect(values).toEqual(["a", "b", "c", "d"]);
    }),
  );

  it("is not skipped when only this platform cannot read it", () =>
    inTime({ onCorrupt: "skip" }, async ({ cluster, consumer, gaps, log }) => {
      Object.assign(cluster.runtime.compute, {
        decompress: () => Promise.reject(new Error("the codec could not be loaded")),
      });
      appendLie(log, ["a"], (records) => ({ payload: gzipSync(records) }));
      await expect(read(consumer, 1)).rejects.toThrow(/t-0@0: .*codec/);
      expect(gaps).toEqual([]);
    }));
});

describe("records that the broker's disk lost", () => {
  it("end the loop with their place and the way on, which works", () =>
    inTime({}, async ({ cluster, consumer, log }) => {
      log.append(["a"]);
      log.append(["b"]);
      cluster.failures.push("PARTITION_QUARANTINED");
      await expect(read(consumer, 1)).rejects.toMatchObject({
        code: "PARTITION_QUARANTINED",
        message: expect.stringMatching(
          /^PARTITION_QUARANTINED: t-0@0: .+; seek\(\) past the corruption/,
        ),
        details: { topic: "t", partition: 0, offset: 0 },
      });
      consumer.seek("t", 0, 1);
      expect(await read(consumer, 1)).toEqual(["b"]);
    }));
});
