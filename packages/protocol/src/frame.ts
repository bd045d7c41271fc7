// The envelope of every WebSocket message. Request: `[apiKey, apiVersion, correlationId, body,
// records?]`, response: `[correlationId, errorCode, body, records?]`. Written as a list of chunks,
// so that records are never copied; read as a checked head with the records as a view.

import { totalBytes } from "@millrace/runtime";
import { type ApiName, bundledApis, type RequestOf, type ResponseOf } from "./apis.js";
import { CborChecker, type CborLimits } from "./cbor/check.js";
import { beginMessage, encodeCbor, plain } from "./cbor/codec.js";
import { CborItem, type CborReader } from "./cbor/reader.js";
import { readSliced, type Sliced, writeSliced } from "./cbor/sliced.js";
import { integerToWire, writeWire } from "./cbor/wire-value.js";
import { CborWriter } from "./cbor/writer.js";
import { errorCode as codeOf, type WireErrorName } from "./errors.js";
import type { Schema } from "./schema.js";

export interface RequestFrame {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly correlationId: number;
  /**
   * For `body.as(apis[name].request, "body")`. It is read from the message, which must still be
   * there then.
   */
  readonly body: CborItem;
  /** View of the record batches; empty when there are none. */
  readonly records: Uint8Array;
}

export interface ResponseFrame {
  readonly correlationId: number;
  /** 0: success; else `body` is `{ message }` (`errorMessageOf`). */
  readonly errorCode: number;
  readonly body: CborItem;
  readonly records: Uint8Array;
}

const CORRELATION_ID_MAX = 2 ** 31 - 1;
const noRecords = new Uint8Array(0);

/**
 * The message as chunks: the head, then the record chunks as they were given. `records` are all
 * partitions' batches in the order of the body's list; an API that carries records always has the
 * element, if empty. `version` is what `commonVersions` returns for the receiver; default: the
 * highest.
 * @throws MillraceError `INVALID_ARGUMENT` naming a field that cannot be written (NaN, -0, out of
 *   range).
 */
export function encodeRequest<N extends ApiName>(
  api: N,
  correlationId: number,
  body: RequestOf<N>,
  records?: readonly Uint8Array[],
  version: number = bundledApis[api].maxVersion,
): Uint8Array[] {
  const definition = bundledApis[api];
  return encodeEnvelope(
    [definition.key, version, correlationId],
    { body, schema: definition.request as Schema<unknown> },
    definition.records === "request" ? (records ?? []) : records,
  );
}

/** A successful response as chunks, like `encodeRequest`. */
export function encodeResponse<N extends ApiName>(
  api: N,
  correlationId: number,
  body: ResponseOf<N>,
  records?: readonly Uint8Array[],
): Uint8Array[] {
  const definition = bundledApis[api];
  return encodeEnvelope(
    [correlationId, 0],
    { body, schema: definition.response as Schema<unknown> },
    definition.records === "response" ? (records ?? []) : records,
  );
}

/**
 * Like `encodeResponse`, for a body that ends with a list of maps that are encoded already, by
 * `encodeCbor`. `body` has that list, and it is empty.
 */
export function encodeResponseWithItems<N extends ApiName>(
  api: N,
  correlationId: number,
  body: ResponseOf<N>,
  items: readonly Uint8Array[],
): Uint8Array[] {
  const schema = bundledApis[api].response as Schema<unknown>;
  const writer = writeEnvelope([correlationId, 0], { body, schema }, false);
  writer.fillList(items);
  return [writer.finish()];
}

/** Encodes the same chunks as `encodeResponse`, with pauses in the body's lists. */
export function* encodeResponseSliced<N extends ApiName>(
  api: N,
  correlationId: number,
  body: ResponseOf<N>,
  records?: readonly Uint8Array[],
): Sliced<Uint8Array[]> {
  const definition = bundledApis[api];
  const sent = definition.records === "response" ? (records ?? []) : records;
  // Other messages use the shared writer during the pauses.
  const writer = new CborWriter();
  writer.array(sent === undefined ? 3 : 4);
  writer.integer(correlationId);
  writer.integer(0);
  yield* writeSliced(writer, definition.response as Schema<unknown>, body);
  if (sent !== undefined) {
    writer.bytesHead(0);
  }
  return chunksOf(writer, sent);
}

/**
 * Reads the body of a request, with pauses in its lists.
 * @throws ProtocolError `INVALID_REQUEST` naming the field that does not fit
 */
export function readRequestSliced<N extends ApiName>(api: N, body: CborItem): Sliced<RequestOf<N>> {
  const schema = bundledApis[api].request as Schema<unknown>;
  const read = (reader: CborReader): Sliced<unknown> => readSliced(reader, schema, "body");
  return body.as({ read }, "") as Sliced<RequestOf<N>>;
}

/**
 * Checks that a request could be sent, with pauses in its lists.
 * @throws MillraceError `INVALID_ARGUMENT` naming a field that cannot be written
 */
export function checkRequestSliced<N extends ApiName>(api: N, body: RequestOf<N>): Sliced<void> {
  return writeSliced(new CborWriter(), bundledApis[api].request as Schema<unknown>, body);
}

/** A request that failed as a whole. `message` is for people. */
export function encodeErrorResponse(
  correlationId: number,
  error: WireErrorName,
  message: string | null,
): Uint8Array[] {
  return [encodeCbor([correlationId, codeOf(error), { message }])];
}

interface Body {
  readonly body: unknown;
  readonly schema: Schema<unknown>;
}

/** Begins a message. With records it ends in an empty byte string, which stands for them. */
function writeEnvelope(
  head: readonly number[],
  { body, schema }: Body,
  hasRecords: boolean,
): CborWriter {
  const writer = beginMessage();
  if (schema.isDirect !== true) {
    const items = [...head.map(integerToWire), schema.toWire(body)];
    writeWire(writer, hasRecords ? [...items, noRecords] : items);
    return writer;
  }
  writer.array(head.length + (hasRecords ? 2 : 1));
  for (let index = 0; index < head.length; index++) {
    writer.integer(head[index] as number);
  }
  schema.write(writer, body);
  if (hasRecords) {
    writer.bytesHead(0);
  }
  return writer;
}

function encodeEnvelope(
  head: readonly number[],
  body: Body,
  records: readonly Uint8Array[] | undefined,
): Uint8Array[] {
  return chunksOf(writeEnvelope(head, body, records !== undefined), records);
}

/** Finishes a message. If it has records, the writer ends in the empty byte string for them. */
function chunksOf(writer: CborWriter, records: readonly Uint8Array[] | undefined): Uint8Array[] {
  if (records === undefined) {
    return [writer.finish()];
  }
  const length = totalBytes(records);
  writer.fillBytesHead(length);
  const chunks = new Array<Uint8Array>(length === 0 ? 1 : 1 + records.length);
  chunks[0] = writer.finish();
  for (let index = 1; index < chunks.length; index++) {
    chunks[index] = records[index - 1] as Uint8Array;
  }
  return chunks;
}

/**
 * Checks a request message and decodes its envelope.
 * @throws ProtocolError `INVALID_REQUEST`
 */
export function decodeRequestFrame(message: Uint8Array, limits: CborLimits = {}): RequestFrame {
  const checker = new CborChecker(message, limits, "INVALID_REQUEST");
  const length = checker.openArray("a request");
  if (length < 4) {
    throw checker.refuse("a request has at least four elements", 0);
  }
  const apiKey = checker.readInteger("an API key");
  const apiVersion = checker.readInteger("an API version");
  const correlationId = checker.readInteger("a correlation id");
  if (!isCorrelationId(correlationId)) {
    throw checker.refuse(`a correlation id is from 0 to ${CORRELATION_ID_MAX}`, 0);
  }
  const { body, records } = decodeRest(checker, length - 3);
  return { apiKey, apiVersion, correlationId, body, records };
}

const isCorrelationId = (value: number): boolean => value >= 0 && value <= CORRELATION_ID_MAX;

/**
 * The correlation id of a request that `decodeRequestFrame` refused; undefined when not even that
 * can be read.
 */
export function correlationIdOf(message: Uint8Array): number | undefined {
  try {
    const checker = new CborChecker(message, {}, "INVALID_REQUEST");
    checker.openArray("a request");
    checker.readInteger("an API key");
    checker.readInteger("an API version");
    const correlationId = checker.readInteger("a correlation id");
    return isCorrelationId(correlationId) ? correlationId : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Checks a response message and decodes its envelope.
 * @throws ProtocolError `PROTOCOL_VIOLATION`
 */
export function decodeResponseFrame(message: Uint8Array, limits: CborLimits = {}): ResponseFrame {
  const checker = new CborChecker(message, limits, "PROTOCOL_VIOLATION");
  const length = checker.openArray("a response");
  if (length < 3) {
    throw checker.refuse("a response has at least three elements", 0);
  }
  const correlationId = checker.readInteger("a correlation id");
  const errorCode = checker.readInteger("an error code");
  const { body, records } = decodeRest(checker, length - 2);
  return { correlationId, errorCode, body, records };
}

/** Body, records, and elements that a later version may add. */
function decodeRest(
  checker: CborChecker,
  length: number,
): { readonly body: CborItem; readonly records: Uint8Array } {
  const body = new CborItem(checker.bytes, checker.position);
  checker.skipItem(1);
  const records = length > 1 ? checker.readBytes("records") : noRecords;
  for (let index = 2; index < length; index++) {
    checker.skipItem(1);
  }
  checker.finish();
  return { body, records };
}

/** The message in the body of an error response, if it has one. */
export function errorMessageOf(item: CborItem): string | null {
  const body = item.as(plain, "");
  if (typeof body === "object" && body !== null && "message" in body) {
    return typeof body.message === "string" ? body.message : null;
  }
  return null;
}
