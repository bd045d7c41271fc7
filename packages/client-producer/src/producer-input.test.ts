// What users of plain JavaScript, and of `any`, hand to `send`. Whatever it is, the call ends, and the producer goes on.

import { isMillraceError } from "@millrace/protocol";
import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { isDefinite } from "./batches/delivery-errors.js";
import type { ProducerRecord } from "./producer-record.js";
import { create, createWarm, record, settle } from "./test-support/scripted-cluster.js";

const expectedContent = "expected a string, bytes or null, got";

/** Records that TypeScript refuses, unless somebody says `any`. */
const wrong: readonly (readonly [unknown, string])[] = [
  [{ topic: "t", key: 42, value: "v" }, `key: ${expectedContent} a number`],
  [{ topic: "t", key: { id: 1 }, value: "v" }, `key: ${expectedContent} an object`],
  [{ topic: "t", value: 5 }, `value: ${expectedContent} a number`],
  [{ topic: "t", value: true }, `value: ${expectedContent} a boolean`],
  [{ topic: "t", value: 5n }, `value: ${expectedContent} a bigint`],
  [{ topic: "t", value: { a: 1 } }, `value: ${expectedContent} an object; JSON.stringify()`],
  [{ topic: "t", value: new Date(0) }, `value: ${expectedContent} a Date`],
  [{ topic: "t", value: new ArrayBuffer(8) }, `value: ${expectedContent} an ArrayBuffer`],
  [{ topic: "t", value: new Uint16Array(8) }, `value: ${expectedContent} a Uint16Array`],
  [{ topic: "t", value: Promise.resolve("v") }, `value: ${expectedContent} a Promise`],
  [{ topic: "t" }, `value: ${expectedContent} undefined`],
  [
    { topic: "t", messages: [{ value: "v" }] },
    `value: ${expectedContent} undefined; send takes a record { topic, value }`,
  ],
  [{ value: "v" }, "topic: expected a topic's name, got undefined"],
  [{ topic: 5, value: "v" }, "topic: expected a topic's name, got a number"],
  [{ topic: "t", value: "v", partition: "0" }, "partition: expected a number, got a string"],
  [
    { topic: "t", value: "v", timestamp: new Date(0) },
    "timestamp: expected whole milliseconds since",
  ],
  [{ topic: "t", value: "v", timestamp: 1.5 }, "timestamp: expected whole milliseconds since"],
  [{ topic: "t", value: "v", headers: { a: "b" } }, "headers: expected a list of { key, value }"],
  [{ topic: "t", value: "v", headers: [null] }, "headers[0]: expected { key, value }, got null"],
  [
    { topic: "t", value: "v", headers: [{ key: "a", value: 5 }] },
    `headers[0].value: ${expectedContent} a number`,
  ],
  [
    { topic: "t", value: "v", headers: [{ key: "a", value: null }, { value: null }] },
    "headers[1].key: expected a string, got undefined",
  ],
  [{ topic: "t", value: "v", headers: new Array(1) }, "headers[0]: expected { key, value }"],
  [{ topic: "t", keys: "k", value: "v" }, "keys: unknown field; did you mean key?"],
  [{ topic: "t", value: "v", id: "payment-17" }, "id: unknown field, which drops no repeats"],
  [{ topic: "t", value: "v", header: [] }, "header: unknown field; did you mean headers?"],
  [null, "record: expected { topic, value }, got null"],
  ["hello", "record: expected { topic, value }, got a string"],
];

const send = (producer: ReturnType<typeof create>["producer"], input: unknown): Promise<unknown> =>
  producer.send(input as ProducerRecord);

describe("a record of the wrong type", () => {
  it.each(wrong)("is refused and leaves the producer alone: %o", async (input, message) => {
    const { cluster, producer } = create();
    await producer.send(record("before"));
    const error = await send(producer, input).catch((reason: unknown) => reason);
    expect(error).toMatchObject({ code: "INVALID_ARGUMENT", fatal: false });
    expect((error as Error).message).toContain(`INVALID_ARGUMENT: ${message}`);
    expect(isDefinite(error)).toBe(true);
    await producer.send(record("after"));
    expect(cluster.log).toEqual(["before", "after"]);
    expect(producer.metrics()).toMatchObject({ bufferUsedBytes: 0, waitingSends: 0 });
  });

  it.each(wrong)("takes nothing else of its list with it: %o", async (input, message) => {
    const { cluster, producer } = create();
    const list = [record("before"), input as ProducerRecord, record("after")];
    const error = await producer.send(list).catch((reason: unknown) => reason);
    expect(error).toMatchObject({
      code: "INVALID_ARGUMENT",
      details: { failed: 1, acknowledged: 2 },
    });
    expect((error as Error).message).toContain(
      `1 of 3 records failed, the first: [1]${message.startsWith("record") ? message.slice(6) : `.${message}`}`,
    );
    expect(cluster.log).toEqual(["before", "after"]);
  });
});

it("takes a record that has more than its fields", async () => {
  const { cluster, producer } = create();
  const row = { id: 7, recordId: "7", topic: "t", key: "k", value: "a row", keyType: "text" };
  const read = {
    ...row,
    recordId: undefined,
    value: "read",
    partition: 0,
    offset: 3,
    timestamp: 5,
    headers: [],
  };
  await producer.send([row, read]);
  expect(cluster.log).toEqual(["a row", "read"]);
});

describe("a partitioner of the caller's", () => {
  it("that throws when it hears of a new batch loses no record", async () => {
    const { cluster, producer } = create({
      batchBytes: 256,
      partitioner: {
        partition: () => 0,
        onNewBatch: () => {
          throw new Error("mine");
        },
      },
    });
    const values = ["a", "b", "c"].map((value) => value.repeat(200));
    await Promise.all(values.map((value) => producer.send(record(value))));
    expect(cluster.log).toEqual(values);
  });
});

describe("a record that changes after send", () => {
  it("is stored as it was, also when it has to wait", async () => {
    const { cluster, producer } = await createWarm({ bufferBytes: 1_024, batchBytes: 512 });
    const first = producer.send(record("x".repeat(900)));
    const changing = { topic: "t", value: "as given", headers: [{ key: "a", value: "b" }] };
    const second = producer.send(changing);
    Object.assign(changing, { topic: "nope", value: 5 });
    Object.assign(changing.headers[0] ?? {}, { key: 5 });
    await settle();
    cluster.isHolding = false;
    cluster.held[0]?.answer();
    await Promise.all([first, second]);
    expect(cluster.log).toEqual(["warm", "x".repeat(900), "as given"]);
  });
});

describe("the producer", () => {
  const anything = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withNullPrototype: true,
    withSparseArray: true,
    withTypedArray: true,
  });
  const throwing = fc.constant("throws").map((message) => ({
    get topic(): string {
      throw new Error(message);
    },
    value: "v",
  }));
  /** Reads differently each time. */
  const restless = anything.map((other) => {
    let reads = 0;
    return {
      topic: "t",
      get value(): unknown {
        return reads++ % 2 === 0 ? "v" : other;
      },
    };
  });
  const nearly = fc.record(
    {
      topic: fc.oneof({ weight: 4, arbitrary: fc.constant("t") }, anything),
      key: fc.oneof(fc.string(), fc.uint8Array(), anything),
      value: fc.oneof(fc.string(), fc.uint8Array(), anything),
      partition: fc.oneof(fc.constant(0), anything),
      headers: fc.oneof(fc.array(fc.record({ key: anything, value: anything })), anything),
      timestamp: fc.oneof(fc.nat(), anything),
    },
    { requiredKeys: ["topic", "value"] },
  );
  const input = fc.oneof(anything, throwing, restless, nearly);

  it("answers whatever send is given, and then still delivers a good record", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.oneof(input, fc.array(input)), { maxLength: 5 }),
        fc.oneof({ weight: 3, arbitrary: fc.constant(undefined) }, anything),
        async (inputs, options) => {
          const { cluster, producer } = create();
          const sends = inputs.map((one) =>
            producer.send(one as ProducerRecord, options as object),
          );
          for (const outcome of await Promise.allSettled(sends)) {
            if (outcome.status === "rejected" && !isMillraceError(outcome.reason)) {
              throw outcome.reason;
            }
          }
          await producer.send(record("good"));
          expect(cluster.log.at(-1)).toBe("good");
          expect(producer.metrics()).toMatchObject({ bufferUsedBytes: 0, waitingSends: 0 });
        },
      ),
      { numRuns: 300 },
    );
  });
});
