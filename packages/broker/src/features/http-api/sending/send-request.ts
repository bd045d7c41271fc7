// Converts a POST to the records that it sends.

import { type DecodedRecord, InputError, quoteInput, textBytes } from "@millrace/client-core";
import type { RecordHeader } from "@millrace/protocol";
import { keptBy, recordIdProblem } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import { isGzip } from "../../../http/request-bodies.js";
import type { RouteRequest } from "../../../http/route.js";
import { type DecodedLine, decodeLine, type JsonParts } from "../lines/decode-line.js";
import { choiceIn, invalid, numberIn, refuseUnknown } from "../parameters.js";
import { refuseVersions } from "./preconditions.js";

export interface SentRecord extends DecodedLine {
  /** The number of its line in NDJSON. */
  readonly line?: number;
}

export interface SendRequest {
  readonly topic: string;
  readonly encoding: "text" | "json" | "schema";
  /** The Protobuf message for the encoding `schema`. */
  readonly message: string | undefined;
  readonly idempotencyKey: string | undefined;
  /** The whole body as the value, with the key, partition and headers from the query. */
  readonly content: DecodedRecord;
  /** Whether the body is NDJSON. */
  readonly hasLines: boolean;
  /**
   * Parses the body step by step.
   * @throws MillraceError `INVALID_REQUEST`, with the number of a malformed line
   */
  readonly records: (asJson: JsonParts) => Iterable<SentRecord>;
}

const LINE_FEED = 0x0a;
const NDJSON = /^application\/(x-ndjson|ndjson|jsonl|x-jsonlines)\s*(;|$)/i;
const SECRET_HEADERS = ["authorization", "proxy-authorization", "cookie"];
const decoder = createTextDecoder({ fatal: true });

export function decodeSend(request: RouteRequest, body: Uint8Array): SendRequest {
  refuseUnknown(request.query, ["key", "partition", "headers", "encoding", "message", "recordId"]);
  const send = decodeContent(request, body);
  refuseVersions(request, send.content.headers);
  return send;
}

/** As `decodeSend`, for a route that has checked the names of its parameters. */
export function decodeContent(
  { http, params, query }: RouteRequest,
  body: Uint8Array,
): SendRequest {
  const { "content-encoding": compression = "identity", "content-type": type = "" } = http.headers;
  if (compression.toLowerCase() !== "identity" && !isGzip(http)) {
    throw invalid(
      `the Content-Encoding ${quoteInput(compression)} is not supported: use gzip, or send the body uncompressed`,
    );
  }
  if (NDJSON.test(type) && body[0] === 0x1f && body[1] === 0x8b) {
    throw invalid("the body is compressed: add the header Content-Encoding: gzip");
  }
  const key = query.get("key");
  const encoding = choiceIn(query, "encoding", ["text", "json", "schema"]) ?? "text";
  const message = query.get("message");
  if (message !== undefined && encoding !== "schema") {
    throw invalid("the parameter message needs encoding=schema");
  }
  const single: DecodedRecord = {
    partition: numberIn(query, "partition"),
    timestamp: undefined,
    key: key === undefined ? null : textBytes(key),
    value: body,
    headers: copiedHeaders(query.get("headers"), http.headers),
  };
  const topic = params["topic"] ?? "";
  const hasLines = NDJSON.test(type);
  // Some clients write the key as a quoted string.
  const keyText = http.headers["idempotency-key"]?.replace(/^"([^"]*)"$/, "$1");
  const idempotencyKey = keyText ? headerText(keyText) : undefined;
  const named = recordIdIn(query, hasLines);
  function* records(asJson: JsonParts): Generator<SentRecord> {
    for (const record of hasLines ? linesOf(body, asJson, single) : [{ ...single, ...named }]) {
      const headers = keptBy("send", record.headers);
      yield headers === record.headers ? record : { ...record, headers };
    }
  }
  return { topic, encoding, message, idempotencyKey, content: single, hasLines, records };
}

function recordIdIn(query: RouteRequest["query"], hasLines: boolean): Pick<SentRecord, "recordId"> {
  const recordId = query.get("recordId");
  if (recordId === undefined) {
    return {};
  }
  if (hasLines) {
    throw invalid("the parameter recordId names one record: give each line its own field recordId");
  }
  const problem = recordIdProblem(recordId);
  if (problem !== undefined) {
    throw invalid(`the parameter recordId is invalid: ${problem}`);
  }
  return { recordId };
}

/** curl sends a header in UTF-8, and `fetch` in Latin-1. */
function headerText(sent: string): string {
  try {
    return decoder.decode(headerBytes(sent));
  } catch {
    return sent;
  }
}

/** HTTP servers read each byte of a header as one character. */
const headerBytes = (text: string): Uint8Array =>
  Uint8Array.from(text, (character) => character.charCodeAt(0));

/** Returns the named HTTP headers as record headers. An absent header is left out. */
function copiedHeaders(
  list: string | undefined,
  sent: Readonly<Record<string, string>>,
): RecordHeader[] {
  const names = new Set(list?.toLowerCase().split(/\s*,\s*/));
  const secret = SECRET_HEADERS.find((name) => names.has(name));
  if (secret !== undefined) {
    throw invalid(`the header ${secret} holds credentials, and cannot be stored`);
  }
  return Object.entries(sent)
    .filter(([key]) => names.has(key))
    .map(([key, text]) => ({ key, value: headerBytes(text) }));
}

/** @param defaults the key, partition and headers from the query */
function* linesOf(
  body: Uint8Array,
  asJson: JsonParts,
  defaults: DecodedRecord,
): Generator<SentRecord> {
  for (let start = 0, number = 1; start < body.length; number++) {
    const found = body.indexOf(LINE_FEED, start);
    const end = found < 0 ? body.length : found;
    const record = end === start ? undefined : recordOf(body.subarray(start, end), number, asJson);
    start = end + 1;
    if (record !== undefined) {
      yield {
        ...record,
        line: number,
        key: record.key ?? defaults.key,
        partition: record.partition ?? defaults.partition,
        headers: [...defaults.headers, ...record.headers],
      };
    }
  }
}

/** Returns undefined for a blank line. */
function recordOf(bytes: Uint8Array, number: number, asJson: JsonParts): DecodedLine | undefined {
  let line: string;
  try {
    // This also removes a byte-order mark and a carriage return.
    line = decoder.decode(bytes).trim();
  } catch {
    throw invalid(
      `line ${number} is not UTF-8: save the file as UTF-8, and use valueBase64 for bytes`,
    );
  }
  try {
    return line === "" ? undefined : decodeLine(line, asJson);
  } catch (error) {
    throw error instanceof InputError ? invalid(`line ${number}: ${error.message}`) : error;
  }
}
