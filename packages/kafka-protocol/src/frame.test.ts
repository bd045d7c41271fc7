import { describe, expect, it } from "vitest";
import { decodeRequest, decodeResponse, encodeRequest, encodeResponse } from "./frame.js";
import { ELEMENTS_MAX } from "./reader.js";

const joined = (chunks: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(chunks));

describe("a request", () => {
  it("is read as it was written, in both kinds of versions", () => {
    for (const apiVersion of [4, 12]) {
      const header = { apiVersion, correlationId: 7, clientId: "größe" };
      const body = {
        maxWaitMs: 500,
        minBytes: 1,
        topics: [
          {
            topic: "orders",
            partitions: [{ partition: 3, fetchOffset: 2 ** 52 + 1, partitionMaxBytes: 9 }],
          },
        ],
      };
      const read = decodeRequest("fetch", apiVersion, joined(encodeRequest("fetch", header, body)));
      expect(read.clientId).toBe("größe");
      expect(read.body).toMatchObject({ ...body, isolationLevel: 0, rackId: "" });
    }
  });

  it("is refused with the place where it is malformed", () => {
    const header = { apiVersion: 9, correlationId: 1, clientId: null };
    const whole = joined(encodeRequest("metadata", header, { topics: [{ name: "orders" }] }));
    for (let length = 8; length < whole.length; length++) {
      expect(() => decodeRequest("metadata", 9, whole.subarray(0, length))).toThrow(
        "INVALID_REQUEST",
      );
    }
    const longer = joined([whole, Uint8Array.of(0)]);
    expect(decodeRequest("metadata", 9, longer).body.topics).toHaveLength(1);
  });

  it("takes no memory for elements that it only claims, nor for too many", () => {
    const claim = (count: number, bytes: number): Uint8Array => {
      const message = new Uint8Array(14 + bytes);
      new DataView(message.buffer).setInt16(8, -1);
      new DataView(message.buffer).setInt32(10, count);
      return message;
    };
    expect(() => decodeRequest("metadata", 1, claim(2 ** 31 - 1, 100))).toThrow(
      "100 bytes are left",
    );
    const many = claim(ELEMENTS_MAX + 1, 4 * ELEMENTS_MAX);
    expect(() => decodeRequest("metadata", 1, many)).toThrow(`at most ${ELEMENTS_MAX} elements`);
  });

  it("tells apart what a number cannot hold", () => {
    const header = { apiVersion: 1, correlationId: 1, clientId: null };
    const topics = [{ name: "a", partitions: [{ partitionIndex: 0, timestamp: -1 }] }];
    const message = joined(encodeRequest("listOffsets", header, { replicaId: -1, topics }));
    const timestampIn = (high: number): number | undefined => {
      new DataView(message.buffer).setInt32(message.length - 8, high);
      return decodeRequest("listOffsets", 1, message).body.topics[0]?.partitions[0]?.timestamp;
    };
    expect(timestampIn(-1)).toBe(-1);
    expect(Number.isSafeInteger(timestampIn(0x1fffff))).toBe(true);
    expect(Number.isSafeInteger(timestampIn(0x200000))).toBe(false);
    expect(Number.isSafeInteger(timestampIn(0x7fffffff))).toBe(false);
  });
});

describe("an answer", () => {
  it("carries record batches as they are, and leaves out what was not given", () => {
    const records = Uint8Array.of(1, 2, 3);
    const partitions = [
      {
        partitionIndex: 0,
        errorCode: 0,
        highWatermark: 5,
        abortedTransactions: null,
        records: [records],
      },
    ];
    const header = { apiVersion: 12, correlationId: 5 };
    const body = { responses: [{ topic: "orders", partitions }] };
    const chunks = encodeResponse("fetch", header, body);
    expect(chunks).toContain(records);
    const read = decodeResponse("fetch", 12, joined(chunks));
    expect(read.correlationId).toBe(5);
    expect(read.body.responses[0]?.partitions[0]).toMatchObject({
      highWatermark: 5,
      preferredReadReplica: -1,
      records: [records],
    });
  });
});

it("writes compact lists from an API's first flexible version on", () => {
  const bodyAt = (apiVersion: number) => [
    ...joined(
      encodeResponse(
        "createPartitions",
        { apiVersion, correlationId: 0 },
        { throttleTimeMs: 0, results: [] },
      ),
    ).subarray(4),
  ];
  expect(bodyAt(1)).toEqual([0, 0, 0, 0, 0, 0, 0, 0]);
  // The header's tags, the throttle time, the list's length plus 1, and the body's tags.
  expect(bodyAt(2)).toEqual([0, 0, 0, 0, 0, 1, 0]);
});
