// Converts a GET to the place and the way of reading.

import {
  InputError,
  momentAssumption,
  parseStartPosition,
  quoteInput,
  type StartPosition,
} from "@millrace/client-core";
import type { RouteRequest } from "../../../http/route.js";
import { encodings } from "../lines/encode-line.js";
import { choiceIn, invalid, numberIn, refuseUnknown, wholeNumber } from "../parameters.js";
import { Cursor } from "./cursor.js";
import type { ReadOptions } from "./shared-reads.js";

export const LIMIT_DEFAULT = 1_000;
export const LIMIT_MAX = 10_000;
export const liveModes = ["long-poll", "sse"] as const;

export interface ReadRequest extends ReadOptions {
  readonly topic: string;
  /** A position is a function of the time, because it may count back from now. */
  readonly start: Cursor | ((nowMs: number) => StartPosition);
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

/** @throws MillraceError `INVALID_REQUEST` */
function positionOf(text: string, nowMs: number): StartPosition {
  if (text === "-1" || text === "now") {
    return text === "now" ? "latest" : "earliest";
  }
  if (/^\d+$/.test(text)) {
    return { offset: wholeNumber("offset", text, 0, Number.MAX_SAFE_INTEGER) };
  }
  try {
    const position = parseStartPosition(text, nowMs);
    // The reader does not know the broker's time zone.
    if (momentAssumption(text, nowMs) !== undefined) {
      throw invalid(
        `offset ${quoteInput(text)} needs a date and a time zone, as in 2026-01-31T12:00Z`,
      );
    }
    return position;
  } catch (error) {
    throw error instanceof InputError
      ? invalid(
          `offset must be a number, the cursor of an earlier response, or a position. ${error.message} A date needs its time zone here, with + written as %2B.`,
        )
      : error;
  }
}

function startOf(text: string, partitions: readonly number[] | undefined): ReadRequest["start"] {
  if (!text.includes("~")) {
    return (nowMs) => positionOf(text, nowMs);
  }
  const cursor = Cursor.parse(text);
  const own = cursor.positions.map(({ partition }) => partition).join();
  if (partitions !== undefined && partitions.join() !== own) {
    throw invalid(`the cursor is for the partitions ${own}: leave out the parameter partition`);
  }
  return cursor;
}
