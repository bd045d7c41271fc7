// The state that reads of one partition share: their bounds, and the results that they remember. None of
// it is stored. Most partitions need none, so each member is created by its first user.

import type { Offset, TopicId } from "@millrace/protocol";
import type { KeyedSemaphore } from "../util/keyed-semaphore.js";
import type { OffsetSet } from "./offset-set.js";
import type { OpenLetters } from "./open-letters.js";
import type { RecordCounter } from "./record-count.js";

/** The offsets from `from` to just before `to`, of which `gaps` have no job. */
export interface GapSpan {
  readonly from: Offset;
  readonly to: Offset;
  readonly gaps: number;
}

/** A member with a `version` holds only while the partition has that `contentVersion`. */
export interface PartitionReads {
  /** Bounds the batches that look-ups of keys hold. An outage of the object store takes no local slot. */
  keySlots?: KeyedSemaphore<"local" | "remote">;
  /** The look-ups that wait for the unfinished key index, oldest first. */
  waitingLookUps?: Set<{ readonly sinceMs: number }>;
  /** The topic's part of the keys' versions, with the id that it comes from. */
  keyOrigin?: { readonly topicId: TopicId; readonly origin: string };
  /** By isolation level. The spans are in the order of their offsets, without overlaps. */
  backlogGaps?: { readonly version: string; readonly spans: GapSpan[] }[];
  openLetters?: { readonly version: string; readonly letters: OpenLetters };
  /** The offsets that a count of done jobs has read, by group and isolation level. */
  doneJobs?: { readonly version: string; readonly sets: Map<string, OffsetSet> };
  recordCounter?: RecordCounter;
}
