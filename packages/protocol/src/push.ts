// A push is an interim response to a fetch, which stays in flight (ADR 51). It has the form of a
// response, with the bitwise complement of the correlation id, which is negative.

import { joined } from "@millrace/runtime";
import type { ResponseOf } from "./apis.js";
import { encodeResponse } from "./frame.js";

/** After a push, the next one or the response is due within this time. */
export const PUSH_SILENCE_MS = 1_000;

/** The CBOR heads of an array of four elements, and of a negative integer in four bytes. */
const ARRAY_HEAD = 0x84;
const NEGATIVE_HEAD = 0x3a;

/** Returns the start of each push for one request. */
export const encodePushHead = (id: number): Uint8Array =>
  Uint8Array.of(ARRAY_HEAD, NEGATIVE_HEAD, id >>> 24, id >>> 16, id >>> 8, id);

/** Returns the rest of a push, which many readers can share. It copies the records. */
export const encodePushTail = (
  partitions: ResponseOf<"fetch">["partitions"],
  records: readonly Uint8Array[],
): Uint8Array =>
  // The array's head and the correlation id 0 take one byte each.
  joined(encodeResponse("fetch", 0, { sessionId: 0, partitions }, records)).subarray(2);
