// The version of a key identifies the key's last record (ADR 50). It follows from the record alone,
// so brokers and clients compute the same one, and it survives a failover or a switch-over.
//
//   version := "none" / offset "." key-hash "." origin "." fingerprint        numbers in base 36
//
// Offsets recur after a restore and in a recreated topic. The origin tells the topics apart, and
// the fingerprint the records. Users store versions, so this form must never change.

import { murmur2, murmur2Between } from "../bytes/murmur2.js";
import type { Offset } from "../ids.js";
import type { RecordWalker } from "../record-batch/record-walker.js";

/** The version of a key without records. */
export const NO_VERSION = "none";
/** The expectation that every version meets. */
export const ANY_VERSION = "any";

export const keyLimits = {
  keyBytes: 4_096,
  appendIdBytes: 512,
  /** The keys of one consumer or table. */
  keysPerReader: 1_000,
  /** The appends of one request, and the reads that one request adds. */
  entriesPerRequest: 1_000,
  /** The records of one request's appends. */
  recordsPerRequest: 10_000,
} as const;

export interface ParsedVersion {
  readonly offset: Offset;
  readonly keyHash: string;
  readonly origin: string;
}

export type VersionedRecord = Pick<
  RecordWalker,
  "bytes" | "end" | "keyLength" | "keyStart" | "offset" | "timestamp"
>;

const VERSION = /^(0|[1-9a-z][0-9a-z]{0,9})\.([0-9a-z]{1,7})\.([0-9a-z]{1,7})\.[0-9a-z]{1,7}$/;

const DIGITS = "0123456789abcdefghijklmnopqrstuvwxyz";

/** Equals `toString(36)` of the unsigned word, which is slow beyond 2^31. */
function wordText(word: number): string {
  let text = "";
  for (let rest = word >>> 0; rest > 0; rest = Math.floor(rest / DIGITS.length)) {
    text = DIGITS.charAt(rest % DIGITS.length) + text;
  }
  return text || "0";
}

/** @param origin the topic's, as the broker names it */
export function versionOfRecord(record: VersionedRecord, origin: string): string {
  const { bytes, end, keyLength, keyStart, offset, timestamp } = record;
  const keyEnd = keyStart + keyLength;
  const keyHash = murmur2Between(bytes, keyStart, keyEnd);
  const fingerprint = murmur2Between(bytes, keyEnd, end) ^ timestamp;
  return `${offset.toString(36)}.${wordText(keyHash)}.${origin}.${wordText(fingerprint)}`;
}

/** Returns undefined for a text that names no record, such as `"none"`. */
export function parseVersion(version: string): ParsedVersion | undefined {
  const [, offset, keyHash = "", origin = ""] = VERSION.exec(version) ?? [];
  return offset === undefined
    ? undefined
    : { offset: Number.parseInt(offset, 36), keyHash, origin };
}

/** Returns why the text is no version of this key. */
export function versionProblem(version: string, key: Uint8Array): string | undefined {
  if (version === NO_VERSION) {
    return undefined;
  }
  if (!VERSION.test(version)) {
    return 'the version is malformed; pass one from a read or an append unchanged, or "none"';
  }
  return version.startsWith(`${wordText(murmur2(key))}.`, version.indexOf(".") + 1)
    ? undefined
    : "the version belongs to another key";
}

/** Returns why the text is neither a version of this key nor `"any"`. */
export const expectationProblem = (expect: string, key: Uint8Array): string | undefined =>
  expect === ANY_VERSION ? undefined : versionProblem(expect, key);

/** Returns a text that is equal exactly for equal bytes, for use in a `Map`. */
export const keyName = (key: Uint8Array): string =>
  Reflect.apply(String.fromCharCode, undefined, key);
