// Converts a GET to the place and the way of reading.

import { EARLIEST_TIMESTAMP, LATEST_TIMESTAMP } from "@millrace/protocol";
import type { RouteRequest } from "../../http/route.js";
import { Cursor } from "./cursor.js";
import { encodings } from "./encode-line.js";
import { choiceIn, invalid, numberIn, refuseUnknown, wholeNumber } from "./parameters.js";
import type { ReadOptions } from "./shared-reads.js";

export const LIMIT_DEFAULT = 1_000;
export const LIMIT_MAX = 10_000;
export const liveModes = ["long-poll", "sse"] as const;

export interface ReadRequest extends ReadOptions {
  readonly topic: string;
  /** The timestamp is that of `listOffsets` for the earliest or the latest offset. */
  readonly start: Cursor | { readonly timestamp: number } | { readonly offset: number };
  /** Undefined for the whole topic, or for the cursor's partitions. */
  readonly partitions: readonly number[] | undefined;
  readonly live: (typeof liveModes)[number] | undefined;
}

export function decodeRead({ http, params, query }: RouteRequest): ReadRequest {
  refuseUnknown(query, ["offset", "partition", "live", "encoding", "limit", "link"]);
  const listed = query
    .get("partition")
    ?.split(",")
    .map((text) => wholeNumber("partition", text));
  const partitions = listed && [...new Set(listed)].sort((a, b) => a - b);
  return {
    topic: params["topic"] ?? "",
    // An EventSource reconnects with its first URL.
    start: startOf(http.headers["last-event-id"] || (query.get("offset") ?? "-1"), partitions),
    partitions,
    live: choiceIn(query, "live", liveModes),
    encoding: choiceIn(query, "encoding", encodings) ?? "text",
    maxRecords: numberIn(query, "limit", 1, LIMIT_MAX) ?? LIMIT_DEFAULT,
  };
}

function startOf(text: string, partitions: readonly number[] | undefined): ReadRequest["start"] {
  if (text === "-1" || text === "now") {
    return { timestamp: text === "now" ? LATEST_TIMESTAMP : EARLIEST_TIMESTAMP };
  }
  if (/^\d+$/.test(text)) {
    return { offset: wholeNumber("offset", text, 0, Number.MAX_SAFE_INTEGER) };
  }
  const cursor = Cursor.parse(text);
  const own = cursor.positions.map(({ partition }) => partition).join();
  if (partitions !== undefined && partitions.join() !== own) {
    throw invalid(`the cursor is for the partitions ${own}: leave out the parameter partition`);
  }
  return cursor;
}
