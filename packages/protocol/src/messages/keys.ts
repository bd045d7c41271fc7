// Each key as a log of its own: reads, conditional appends and live reads (ADR 50). A request goes
// to the leader of its key's partition. A batch in a response has only the records of the asked keys.

import { keyLimits } from "../headers/key-version.js";
import {
  array,
  boolean,
  bytes,
  integer,
  map,
  nullable,
  sparse,
  text,
  tuple,
  withOptional,
} from "../schema.js";
import {
  count,
  errorMessage,
  errorNumber,
  int32,
  milliseconds,
  safeInteger,
  topicId,
} from "./fields.js";
import { forwardedUser } from "./nodes.js";
import { produceResponse } from "./records/produce.js";

const key = bytes(keyLimits.keyBytes);
const version = text(64);
const origin = text(7);

export const readKeyRequest = /* @__PURE__ */ withOptional<"last" | "before">()(
  map({
    topicId,
    key,
    /** The read begins behind this version; "none": at the first record. */
    after: version,
    /** The most records. A response also ends at about 1 MiB. */
    limit: integer(1, 0x7fffffff),
    /** Reads only the last record, whatever `after` and `limit` are. */
    isLatest: boolean,
    /** With `isLatest`: reads up to this many last records. A broker that knows it responds with `hasEarlier`. */
    last: sparse<number | undefined>(integer(1, 0x7fffffff), undefined),
    /** With `last`: the read ends in front of this version's record. */
    before: sparse<string | undefined>(version, undefined),
  }),
);

export const readKeyResponse = /* @__PURE__ */ withOptional<
  "hasEarlier" | "mayBeOutdated" | "isReplaced"
>()(
  map({
    partition: count,
    /** The topic's part of its records' versions. */
    origin,
    /** The version of the last record in the response; without a record, that of the key. */
    version,
    /** The key has further records. Continue with `version` as `after`. */
    hasMore: boolean,
    /** Retention or a trim can have deleted records behind `after`. */
    mayBeDeleted: boolean,
    /** Compaction or a repair can have removed records behind `after`. */
    mayBeCompacted: boolean,
    /** The offset at which `fetchKeys` continues. */
    nextOffset: safeInteger,
    /** The leader epoch of the record before `nextOffset`; -1 if it is unknown. */
    lastEpoch: int32,
    /** With `isLatest`: the key can have had a later record, which the log has lost. */
    mayBeOutdated: sparse<boolean | undefined>(boolean, undefined),
    /** A switch-over has moved the topic to another cluster, which may have newer records. */
    isReplaced: sparse<boolean | undefined>(boolean, undefined),
    /** With `last`: the key has records in front of those in the response. */
    hasEarlier: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const appendKeysRequest = map({
  /** How long the broker may wait for the replicas. */
  timeoutMs: milliseconds,
  /** Each succeeds or fails by itself. The frame's byte string is one uncompressed batch with the records of all, in this order. The records' own keys are ignored. */
  appends: array(
    tuple({
      topicId,
      key,
      /** A version, "none" or "any". */
      expect: version,
      recordCount: integer(1, keyLimits.recordsPerRequest),
      /** An append with the key and id of a stored one gets that one's version. */
      appendId: text(keyLimits.appendIdBytes),
      /** The user has chosen the id, so it may be stored under another expectation. */
      isNamed: boolean,
      /** An earlier attempt may be stored. */
      isRepeat: boolean,
    }),
    keyLimits.entriesPerRequest,
  ),
});

export const appendKeysResponse = map({
  /** In the order of the request. Only a request with one append waits for a transaction; repeat an append alone after `KEY_PENDING`. */
  results: array(
    tuple({
      errorCode: errorNumber,
      /** The key's version after the append; null with an error. */
      version: nullable(version),
      /** An append with this id was stored before. */
      isDuplicate: boolean,
      /** Without an error: a warning for the client's log. */
      errorMessage,
    }),
  ),
});

export const forwardAppendRequest = map({
  /** The user whose permissions apply; null for an anonymous client. */
  user: nullable(forwardedUser),
  request: appendKeysRequest,
});

export const forwardAppendResponse = map({ response: appendKeysResponse });

export const produceExpectingRequest = /* @__PURE__ */ withOptional<"appendIds" | "isDryRun">()(
  map({
    topicId,
    partition: count,
    /** How long the broker may wait for the replicas. */
    timeoutMs: milliseconds,
    /** Whether the broker drops records whose ids it has. */
    deduplicate: boolean,
    /** The frame's batch, which belongs to a transaction, is stored only if each key has this version apart from that transaction's own records. */
    expectations: array(tuple({ key, expect: version }), keyLimits.entriesPerRequest),
    /** The append id of each expectation, or null. The batch is stored only if no key has its id. */
    appendIds: sparse<readonly (string | null)[] | undefined>(
      array(nullable(text(keyLimits.appendIdBytes)), keyLimits.entriesPerRequest),
      undefined,
    ),
    /** The broker only checks the expectations. The frame has no batch. */
    isDryRun: sparse<boolean | undefined>(boolean, undefined),
  }),
);

const expectationIndexes = sparse<readonly number[] | undefined>(
  array(count, keyLimits.entriesPerRequest),
  undefined,
);

export const produceExpectingResponse = /* @__PURE__ */ withOptional<
  "refused" | "repeated" | "checksums"
>()(
  map({
    response: produceResponse,
    /** The indexes of the expectations that have caused the error. Absent if it has another cause. */
    refused: expectationIndexes,
    /** The indexes of the expectations whose ids are committed; the error is then `VERSION_CONFLICT`. Absent if the request has no ids, or the broker ignores them. */
    repeated: expectationIndexes,
    /** For each of `repeated`, the unsigned murmur2 hash of the stored append's last value; -1 for null. */
    checksums: sparse<readonly number[] | undefined>(
      array(integer(-1, 0xffffffff), keyLimits.entriesPerRequest),
      undefined,
    ),
  }),
);

export const fetchKeysRequest = map({
  /** Chosen by the client, for this connection. A request ends the wait of the session's previous one. 0: no session. */
  sessionId: count,
  /** -1: the response reports on all reads, and the broker forgets them. Otherwise the broker keeps each read until a response has reported on it, and this counts the session's requests from 0. */
  sequence: integer(-1),
  /** After this time the broker also reports on reads without records. */
  maxWaitMs: milliseconds,
  /** At least one batch comes, however large. */
  maxBytes: count,
  /** 0: all records; 1: committed ones. Only an open transaction with one of its keys stops a read. */
  isolationLevel: integer(0, 1),
  keys: array(key, keyLimits.keysPerReader),
  /** The reads to add. */
  reads: array(
    tuple({
      /** Chosen by the client. */
      id: count,
      topicId,
      partition: count,
      /** The place of its key in `keys`; -1: all of them, including their replays for one group. */
      keyIndex: int32,
      fetchOffset: safeInteger,
      /** The leader epoch of the record before `fetchOffset`; -1: unchecked. */
      lastEpoch: int32,
      /** The broker reports as soon as the read has reached this offset; -1: none. */
      awaitedOffset: safeInteger,
    }),
    10_000,
  ),
  /** The ids of kept reads to end. */
  forgotten: array(count),
});

export const REPLACED_NOTE = "replaced";

export const fetchKeysResponse = map({
  /** In the order of their bytes in `records`. */
  reads: array(
    tuple({
      id: count,
      errorCode: errorNumber,
      recordsLength: count,
      /** The offset at which to continue. If the reader's log differs, the end of `lastEpoch` in the leader's. */
      nextOffset: safeInteger,
      /** The leader epoch of the record before `nextOffset`; -1 if it is unknown. */
      lastEpoch: int32,
      /** The log has lost records that the reader has passed (KIP-320). */
      isDiverging: boolean,
      highWatermark: safeInteger,
      logStartOffset: safeInteger,
      /** Without an error: "replaced" if a switch-over has moved the topic to another cluster. */
      errorMessage,
    }),
  ),
});

/** Asks a leader whether a part of its log has only keys that belong there. */
export const checkKeysRequest = map({ topicId, partition: count, fromOffset: safeInteger });

export const checkKeysResponse = map({
  /** The offset at which to continue; -1 at the end of the log. */
  nextOffset: safeInteger,
  /** Describes the first record in the wrong partition; null if there is none. */
  problem: nullable(text()),
});
