import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { apis } from "./apis.js";
import { encodeCbor, plain } from "./cbor/codec.js";
import { ProtocolError } from "./errors.js";
import {
  correlationIdOf,
  decodeRequestFrame,
  decodeResponseFrame,
  encodeErrorResponse,
  encodeRequest,
  encodeResponse,
  encodeResponseSliced,
  encodeResponseWithItems,
  errorMessageOf,
} from "./frame.js";
import { topicMetadata } from "./messages/cluster/topics.js";
import { fromHex, toHex } from "./test-support/fixtures.js";

const topicId = "00112233-4455-6677-8899-aabbccddeeff";
const join = (chunks: readonly Uint8Array[]): Uint8Array => new Uint8Array(Buffer.concat(chunks));

function produceFrame(chunks: readonly Uint8Array[]): Uint8Array[] {
  const recordsLength = join(chunks).length;
  return encodeRequest(
    "produce",
    7,
    { acks: -1, timeoutMs: 30_000, partitions: [{ topicId, partition: 3, recordsLength }] },
    chunks,
  );
}

const topicOf = (partitions: number) => ({
  name: "t",
  topicId,
  errorCode: 0,
  errorMessage: null,
  isInternal: false,
  maxMessageBytes: 1_000,
  partitions: Array.from({ length: partitions }, (_, partition) => ({
    partition,
    leaderId: 0,
    leaderEpoch: 0,
    replicas: [0],
    isr: [0],
  })),
});

describe("a response with items that are encoded already", () => {
  it.each([0, 1, 23, 24, 255, 256, 65_535, 65_536])("is the same with %i of them", (count) => {
    const topics = Array.from({ length: count }, (_, index) => topicOf(index % 3));
    const body = { clusterId: "c", controllerId: 0, brokers: [] };
    const items = topics.map((topic) => encodeCbor(topic, topicMetadata));
    const spliced = encodeResponseWithItems("metadata", 9, { ...body, topics: [] }, items);
    const frame = decodeResponseFrame(join(spliced), { maxItems: 2_000_000 });
    expect(frame.correlationId).toBe(9);
    expect(frame.body.as(apis.metadata.response, "body")).toEqual({ ...body, topics });
  });
});

describe("the correlation id of a malformed request", () => {
  it.each([
    ["of a body that is cut off", "84 03 00 18 64 a1", 100],
    ["of a list that is too short", "83 03 00 05", 5],
    ["that is too large", "84 03 00 1a 80000000 a0", undefined],
    ["that is negative", "84 03 00 20 a0", undefined],
    ["that is missing", "82 03 00", undefined],
    ["of no list", "a0", undefined],
  ])("%s", (_what, hex, correlationId) => {
    const message = fromHex(hex);
    expect(() => decodeRequestFrame(message)).toThrow(ProtocolError);
    expect(correlationIdOf(message)).toBe(correlationId);
  });
});

describe("a request frame", () => {
  it.each([0, 1, 23, 24, 255, 256, 65_535, 65_536, 200_000])(
    "carries %i bytes of records, uncopied both ways, behind the shortest head",
    (length) => {
      const chunks = [new Uint8Array(length).fill(1), new Uint8Array(0)];
      const encoded = produceFrame(chunks);
      expect(encoded[1] ?? chunks[0]).toBe(chunks[0]);
      const message = join(encoded);
      const frame = decodeRequestFrame(message);
      expect(frame).toMatchObject({ apiKey: 0, apiVersion: 0, correlationId: 7 });
      expect(frame.records.length).toBe(length);
      expect(frame.records.buffer).toBe(message.buffer);
      expect(frame.body.as(apis.produce.request, "body").partitions).toEqual([
        { topicId, partition: 3, recordsLength: length },
      ]);
      const headBytes =
        message.length - length - produceFrame([]).reduce((n, c) => n + c.length, 0);
      expect(headBytes).toBeLessThanOrEqual(8);
    },
  );

  it("ignores elements that a later version may add behind the records", () => {
    const frame = decodeRequestFrame(fromHex("86 03 00 05 a0 4101 82 01 02"));
    expect(frame).toMatchObject({ apiKey: 3, correlationId: 5 });
    expect(frame.body.as(plain, "body")).toEqual({});
    expect(toHex(frame.records)).toBe("01");
  });

  it.each([
    ["a map", "a0"],
    ["too few elements", "83030005"],
    ["an API key that is text", "846130 00 05 a0"],
    ["records that are text", "85 03 00 05 a0 6161"],
    ["records longer than the frame", "85 03 00 05 a0 5a7fffffff 00"],
    ["trailing bytes", "84 03 00 05 a0 00"],
    ["a body with a tag", "84 03 00 05 c0a0"],
  ])("is refused with %s", (_, hex) => {
    expect(() => decodeRequestFrame(fromHex(hex))).toThrow(ProtocolError);
  });

  it("is refused at every cut", () => {
    const message = join(produceFrame([new Uint8Array(30)]));
    for (let length = 0; length < message.length; length++) {
      expect(() => decodeRequestFrame(message.subarray(0, length))).toThrow(ProtocolError);
    }
  });

  it("made of arbitrary bytes gives a frame or a ProtocolError", async () => {
    const message = join(produceFrame([new Uint8Array(10)]));
    const mutated = fc.array(fc.tuple(fc.nat(message.length - 1), fc.nat(255)), { maxLength: 4 });
    await fc.assert(
      fc.property(mutated, (changes) => {
        const bytes = message.slice();
        for (const [at, value] of changes) {
          bytes[at] = value;
        }
        try {
          const frame = decodeRequestFrame(bytes);
          frame.body.as(apis.produce.request, "body");
        } catch (error) {
          expect(error).toBeInstanceOf(ProtocolError);
        }
      }),
      { numRuns: 3000 },
    );
  });
});

describe("a response frame", () => {
  it.each([
    ["fetch", { sessionId: 4, partitions: [] }, [Uint8Array.of(1, 2), Uint8Array.of(3)]],
    ["fetch", { sessionId: 4, partitions: [] }, undefined],
    ["deleteGroups", { groups: [{ groupId: "g", errorCode: 0, errorMessage: null }] }, undefined],
  ] as const)("has the same bytes when it is encoded in slices: %s", (api, body, records) => {
    // A short response has no pause.
    const { value } = encodeResponseSliced(api, 70_000, body, records).next();
    expect(join(value)).toEqual(join(encodeResponse(api, 70_000, body, records)));
  });

  it("carries body and records", () => {
    const records = Uint8Array.of(1, 2, 3);
    const message = join(encodeResponse("fetch", 9, { sessionId: 4, partitions: [] }, [records]));
    const frame = decodeResponseFrame(message);
    expect(frame).toMatchObject({ correlationId: 9, errorCode: 0 });
    expect(frame.body.as(apis.fetch.response, "body").sessionId).toBe(4);
    expect([...frame.records]).toEqual([1, 2, 3]);
  });

  it("carries an error and its message", () => {
    const frame = decodeResponseFrame(join(encodeErrorResponse(1, "INVALID_REQUEST", "why")));
    expect(frame).toMatchObject({ correlationId: 1, errorCode: 42 });
    expect(errorMessageOf(frame.body)).toBe("why");
    expect(errorMessageOf(decodeResponseFrame(fromHex("8301182aa0")).body)).toBeNull();
  });

  it("that is malformed is the peer's PROTOCOL_VIOLATION", () => {
    expect(() => decodeResponseFrame(fromHex("820100"))).toThrow(/PROTOCOL_VIOLATION/);
    expect(() => decodeResponseFrame(fromHex("9b1fffffffffffff"))).toThrow(/PROTOCOL_VIOLATION/);
  });
});

it("frames that are encoded one after another do not share bytes", () => {
  const first = join(encodeErrorResponse(1, "NONE", null));
  const chunks = Array.from({ length: 500 }, (_, id) => encodeErrorResponse(id, "NONE", null));
  expect(toHex(join(encodeErrorResponse(1, "NONE", null)))).toBe(toHex(first));
  chunks.forEach((chunk, id) => {
    expect(decodeResponseFrame(join(chunk)).correlationId).toBe(id);
  });
});
