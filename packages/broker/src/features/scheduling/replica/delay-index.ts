// All that the log of one partition of the delay log says, up to `position`. Every replica keeps one,
// so a new leader has nothing to load (ADR 67).
//
// It changes only by committed records: those that it reads, and a leader's own tombstones, which
// take effect as soon as they are durable.

import type { Offset, ResponseOf, TopicId } from "@millrace/protocol";
import { copyOriginOf, type Recurrence, tokenOf } from "@millrace/protocol";
import type { PartitionName } from "../../../util/partition-map.js";
import { type CheckpointPage, finishedBy } from "../log/checkpoint.js";
import type { DelayListener, Delivery, RecordPlace, ScheduledEnvelope } from "../log/delay-log.js";
import {
  aliasesOf,
  isCancellationNote,
  isUniqueJob,
  jobTokenIn,
  nameOf,
  ownNameOf,
} from "../waiting/entry.js";
import { type SectionKey, type SectionTally, sectionKeyOf } from "../waiting/section.js";
import { WaitingRecords } from "../waiting/waiting-records.js";
import { OrderedSchedules } from "./ordered-schedules.js";
import { RecentCalls } from "./recent-calls.js";
import type { SeenHashes } from "./seen-hashes.js";
import { SharedNames } from "./shared-names.js";

export interface ListedSchedule {
  readonly offset: Offset;
  readonly id: string;
  readonly topicId: TopicId;
  readonly recurrence: Recurrence;
  readonly nextAt: number;
  readonly isUnique: boolean;
}

export type DelayedJob = NonNullable<ResponseOf<"findDelayedJobs">["holders"][number]>;

/** The leader, which acts on the changes. */
export interface IndexObserver {
  /** The new entry is a cancellation, or may share its id with another. */
  unsettled(topicId: TopicId, offset: Offset): void;
  /** The entry is about to leave, if it is still there. */
  finishing(offset: Offset): void;
}

export interface IndexProgress {
  /** The index has seen every record before this offset. */
  position: Offset;
  /** The last envelope that it has seen. During a read, that lies behind `position`. */
  newestOffset: Offset;
  newestAppendMs: number;
  /** Whether a record may have left the place in its id, or have a job's id, which names no place. */
  mayHaveMoved: boolean;
  /** The tombstones that no whole checkpoint covers; after one, at least 1 if there are any. */
  tombstoneCount: number;
  lastTombstoneOffset: Offset;
}

const REMEMBERED_CHANGES_MIN = 25_000;
const REMEMBERED_JOBS_MIN = 10_000;
/** Adding up the blocks is too slow for each request, so a sum serves for this many records. */
const RECORDS_PER_SUM = 1_000;
/** Reading one record takes as long as applying this many offsets of a checkpoint. */
const OFFSETS_PER_RECORD = 16;

export class DelayIndex implements DelayListener {
  readonly waiting = new WaitingRecords();
  /** A section's number is its index plus one. */
  readonly sections: SectionTally[] = [];
  readonly shared = new SharedNames();
  /** The last announcement of each spool, by its number. */
  readonly deliveries = new Map<number, { readonly delivery: Delivery; readonly offset: Offset }>();
  /** The calls that have cancelled or rescheduled a record. A repeat must not change the id's next record too. */
  readonly changes = new RecentCalls<true>(REMEMBERED_CHANGES_MIN);
  /** The latest unique jobs by token. A repeated request must not bring back one that was cancelled since. */
  readonly uniqueJobs = new RecentCalls<DelayedJob>(REMEMBERED_JOBS_MIN);
  readonly schedules = new Map<Offset, ListedSchedule>();
  readonly schedulesById = new OrderedSchedules<ListedSchedule>();
  /** The waiting runs of unique schedules. */
  readonly uniqueRuns = new Set<Offset>();
  /** Those that producers have sent, and the notes about earlier ones. */
  readonly cancellations = new Set<Offset>();
  readonly notes = new Set<Offset>();
  progress: IndexProgress = {
    position: 0,
    newestOffset: -1,
    newestAppendMs: 0,
    mayHaveMoved: false,
    tombstoneCount: 0,
    lastTombstoneOffset: -1,
  };
  /** The work of reading the log so far, in records. It only grows. */
  readCount = 0;
  /** The finished envelopes and the tombstones that are read only because their call may be repeated. */
  callsOnly: ReadonlySet<Offset> | undefined;
  /** Present from the first record on, while the index is built from the log. */
  seen: SeenHashes | undefined;
  observer: IndexObserver | undefined;
  readonly #numbers = new Map<TopicId, Map<SectionKey, number>>();
  #sum: { readonly bytes: number; readonly readCount: number } | undefined;
  readonly #search = (hash: number): Offset[] => this.waiting.offsetsOf(hash);

  /** The memory of the blocks, which lies outside the heap. */
  get blockBytes(): number {
    const { readCount, waiting } = this;
    if (this.#sum === undefined || readCount - this.#sum.readCount >= RECORDS_PER_SUM) {
      const bytes = waiting.blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
      this.#sum = { bytes, readCount };
    }
    return this.#sum.bytes;
  }

  /** Creates the section if it is missing. */
  numberOf(topicId: TopicId, key: SectionKey): number {
    let number = this.findNumber(topicId, key);
    if (number === undefined) {
      number = this.sections.push({ topicId, key, waitingCount: 0 });
      this.#numbers.set(topicId, (this.#numbers.get(topicId) ?? new Map()).set(key, number));
    }
    return number;
  }

  findNumber(topicId: TopicId, key: SectionKey): number | undefined {
    return this.#numbers.get(topicId)?.get(key);
  }

  /** Returns the offsets of the records that the index needs besides the waiting envelopes. */
  otherOffsets(nowMs: number): Offset[] {
    return [
      ...Array.from(this.deliveries.values(), ({ offset }) => offset),
      ...this.changes.offsetsAt(nowMs),
      ...this.uniqueJobs.offsetsAt(nowMs),
    ];
  }

  scheduled(target: PartitionName, envelope: ScheduledEnvelope): void {
    const { dueAtMs, key: envelopeKey, label, offset, sizeBytes } = envelope;
    const { progress, waiting } = this;
    this.readCount += 1;
    if (this.callsOnly?.has(offset) === true) {
      this.noteDetails(envelope);
      return;
    }
    // A read that failed half way is repeated.
    if (offset <= progress.newestOffset) {
      return;
    }
    progress.newestOffset = offset;
    const section = this.numberOf(target.topicId, sectionKeyOf(target, label));
    const tally = this.sections[section - 1] as SectionTally;
    const { topicId } = tally;
    const jobToken = jobTokenIn(envelope.jobToken);
    const copyKey = copyOriginOf(envelopeKey) && envelopeKey;
    const aliases = aliasesOf({ envelopeKey, jobToken, label, topicId });
    if (copyKey !== undefined) {
      aliases.push(nameOf.copy(tokenOf(copyKey)));
    }
    const aliasHashes = aliases.map((alias) => waiting.hashOf(alias));
    const id = ownNameOf({ label, topicId });
    const idHash = id === undefined ? undefined : waiting.hashOf(id);
    // The runs of a schedule share their id without a conflict.
    const isShared = idHash !== undefined && label?.kind !== "run" && this.#share(idHash, offset);
    const isCancellation = label?.kind === "cancellation";
    const hasDetails = isCancellation || envelope.isUnique || Boolean(label?.recurrence);
    const record = { offset, dueAtMs, sizeBytes, section, isLabelled: label !== undefined };
    waiting.add(record, { idHash, aliasHashes, copyKey, hasDetails });
    tally.waitingCount += 1;
    progress.newestAppendMs = Math.max(progress.newestAppendMs, envelope.appendedAtMs);
    progress.mayHaveMoved ||= envelope.jobToken !== undefined || Boolean(label?.origin);
    this.noteDetails(envelope, hasDetails ? topicId : undefined);
    if (isShared || isCancellation) {
      this.observer?.unsettled(topicId, offset);
    }
  }

  /**
   * Keeps what no block holds of an envelope.
   * @param topicId absent if the envelope does not wait
   */
  noteDetails(envelope: ScheduledEnvelope, topicId?: TopicId): void {
    const { dueAtMs, isUnique, key: envelopeKey, label, offset } = envelope;
    if (label?.origin && isUniqueJob({ envelopeKey, label })) {
      const { offset: origin, token } = label.origin;
      const job = { offset: origin, token, deliverAt: dueAtMs, checksum: null };
      this.uniqueJobs.add(token, { offset, timestamp: envelope.appendedAtMs }, job);
    }
    if (topicId === undefined) {
      return;
    }
    if (label?.recurrence) {
      const { name: id, recurrence } = label;
      const schedule = { id, offset, topicId, recurrence, nextAt: dueAtMs, isUnique };
      this.schedules.set(offset, schedule);
      this.schedulesById.add(schedule);
    } else if (isUnique) {
      this.uniqueRuns.add(offset);
    } else if (label?.kind === "cancellation") {
      (isCancellationNote({ label }) ? this.notes : this.cancellations).add(offset);
    }
  }

  finished(offset: Offset, tombstoneOffset: Offset): void {
    this.readCount += 1;
    this.#finish(offset);
    if (this.callsOnly?.has(tombstoneOffset) !== true) {
      this.progress.tombstoneCount += 1;
      this.progress.lastTombstoneOffset = tombstoneOffset;
    }
  }

  changedBy(callId: string, tombstone: RecordPlace): void {
    this.changes.add(callId, tombstone, true);
  }

  delivering({ partition, topicId }: PartitionName, delivery: Delivery, offset: Offset): void {
    this.readCount += 1;
    this.deliveries.set(this.numberOf(topicId, partition), { delivery, offset });
  }

  forgotten({ partition, topicId }: PartitionName): void {
    this.deliveries.delete(this.findNumber(topicId, partition) ?? 0);
  }

  checkpointed(page: CheckpointPage): void {
    const { progress } = this;
    this.readCount += Math.ceil(page.waiting.length / OFFSETS_PER_RECORD);
    for (const offset of finishedBy(page, this.waiting)) {
      this.#finish(offset);
    }
    if (page.endOffset === page.replay?.from) {
      progress.tombstoneCount = Number(progress.lastTombstoneOffset >= page.endOffset);
    }
  }

  /** Takes an entry out, because its tombstone is durable. */
  remove(offset: Offset): void {
    const record = this.waiting.remove(offset);
    if (record === undefined) {
      return;
    }
    (this.sections[record.section - 1] as SectionTally).waitingCount -= 1;
    if (!record.isLabelled) {
      return;
    }
    if (!this.waiting.hasKeptNames(offset)) {
      this.shared.delete(offset);
    }
    const schedule = this.schedules.get(offset);
    if (schedule !== undefined) {
      this.schedules.delete(offset);
      this.schedulesById.delete(schedule);
    }
    this.uniqueRuns.delete(offset);
    this.cancellations.delete(offset);
    this.notes.delete(offset);
  }

  #share(hash: number, offset: Offset): boolean {
    return this.seen?.add(hash) !== false && this.shared.add(hash, offset, this.#search);
  }

  #finish(offset: Offset): void {
    this.waiting.dropNames(offset);
    this.shared.delete(offset);
    this.observer?.finishing(offset);
    this.remove(offset);
  }
}
