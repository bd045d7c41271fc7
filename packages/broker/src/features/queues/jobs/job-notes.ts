// The workers' reports on unfinished jobs: the progress of a running or postponed one, its steps, and the error of
// the last failed attempt. The notes are for people who watch, so they are only in the leader's memory. They
// outlast the queue's workers, but not the leader's epoch.
//
// All queues of a broker share one bound. At the bound, the queue with the most notes loses its oldest
// ones, so a failing queue takes nothing from the others.

import type { Offset, StepsNote, TimestampMs } from "@millrace/protocol";
import type { Partition } from "../../../partitions/partition.js";
import type { Span } from "./queue-window.js";

const NOTES_BYTES_MAX = 32 * 1024 * 1024;
/** The memory of a note without its texts. */
const NOTE_BYTES = 160;

export interface JobFailure {
  readonly error: string;
  readonly failedAt: TimestampMs;
}

export interface JobNote extends Partial<JobFailure> {
  /** JSON. */
  readonly progress?: string | undefined;
  readonly steps?: StepsNote | undefined;
}

type Replica = Pick<Partition, "isLeading" | "isRemoved" | "leaderEpoch" | "partition" | "topicId">;

/** The notes of one queue in one partition. */
interface PartitionNotes {
  /** The note that changed last comes last. */
  readonly notes: Map<Offset, JobNote>;
  bytes: number;
  isCurrent(): boolean;
}

/** A queue's access to its notes in one partition. */
export interface QueueNotes {
  get(offset: Offset): JobNote | undefined;
  setProgress(offset: Offset, progress: string): void;
  /** Also drops the progress, because the attempt has ended. */
  setFailure(offset: Offset, failure: JobFailure): void;
  /** Without a failure, the job's steps have recovered from the last one. */
  setSteps(offset: Offset, steps: StepsNote, failure: Partial<JobFailure> | undefined): void;
  entries(): Iterable<readonly [Offset, JobNote]>;
  /** Drops the progress of jobs whose attempt has ended, and all about them if they are finished. */
  endAttempt(span: Span, isFinished: boolean): void;
  clear(): void;
}

/** A character may take two bytes. */
const sizeOf = (note: JobNote | undefined): number =>
  note === undefined
    ? 0
    : (note.steps?.waits ?? []).reduce(
        (sum, { name }) => sum + NOTE_BYTES + 2 * name.length,
        NOTE_BYTES + 2 * ((note.error?.length ?? 0) + (note.progress?.length ?? 0)),
      );

export class JobNotes {
  /** None is empty. */
  readonly #byPartition = new Map<string, PartitionNotes>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number = NOTES_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Returns the queue's notes of the partition's current leader epoch. */
  of(groupId: string, replica: Replica): QueueNotes {
    const { leaderEpoch, partition, topicId } = replica;
    const key = `${topicId}/${partition}/${leaderEpoch}/${groupId}`;
    const isCurrent = (): boolean =>
      !replica.isRemoved && replica.isLeading && replica.leaderEpoch === leaderEpoch;
    const get = (offset: Offset): JobNote | undefined =>
      this.#byPartition.get(key)?.notes.get(offset);
    const put = (offset: Offset, note: JobNote | undefined): void => {
      const partitionNotes = this.#byPartition.get(key) ?? {
        notes: new Map(),
        bytes: 0,
        isCurrent,
      };
      this.#byPartition.set(key, partitionNotes);
      this.#put(key, offset, note);
      this.#keepBound();
    };
    return {
      get,
      setProgress: (offset, progress) => put(offset, { ...get(offset), progress }),
      setFailure: put,
      setSteps: (offset, steps, failure) => put(offset, { ...failure, steps }),
      entries: () => this.#byPartition.get(key)?.notes ?? [],
      endAttempt: ({ first, last }, isFinished) => {
        for (let offset = first; offset <= last && this.#byPartition.has(key); offset++) {
          const note = get(offset);
          const isKept = !isFinished && note?.error !== undefined;
          if (note !== undefined) {
            put(offset, isKept ? { ...note, progress: undefined } : undefined);
          }
        }
      },
      clear: () => this.#drop(key),
    };
  }

  /** Frees the notes of the partitions that this node has stopped leading. */
  dropOutdated(): void {
    for (const [key, partitionNotes] of this.#byPartition) {
      if (!partitionNotes.isCurrent()) {
        this.#drop(key);
      }
    }
  }

  #drop(key: string): void {
    this.#bytes -= this.#byPartition.get(key)?.bytes ?? 0;
    this.#byPartition.delete(key);
  }

  #put(key: string, offset: Offset, note: JobNote | undefined): void {
    const partitionNotes = this.#byPartition.get(key) as PartitionNotes;
    const growth = sizeOf(note) - sizeOf(partitionNotes.notes.get(offset));
    partitionNotes.bytes += growth;
    this.#bytes += growth;
    partitionNotes.notes.delete(offset);
    if (note !== undefined) {
      partitionNotes.notes.set(offset, note);
    } else if (partitionNotes.notes.size === 0) {
      this.#byPartition.delete(key);
    }
  }

  /** Drops an eighth of the fullest partition at a time, so that the search for it is rare. */
  #keepBound(): void {
    while (this.#bytes > this.#bytesMax) {
      const [key, { notes }] = [...this.#byPartition].reduce((largest, each) =>
        each[1].bytes > largest[1].bytes ? each : largest,
      );
      for (const offset of [...notes.keys()].slice(0, Math.ceil(notes.size / 8))) {
        this.#put(key, offset, undefined);
      }
    }
  }
}
