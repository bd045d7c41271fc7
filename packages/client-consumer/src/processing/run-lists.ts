// Gathers the records of `runBatches` into lists, between the intake and the agenda. A list is one
// task of the agenda, so it gets a record's retries, signal and commit, and a record costs little.
//
// A partition has one list in the agenda, and gathers the next one meanwhile. That one follows when
// it is full or has lingered, and grows until then.

import type { Offset } from "@millrace/protocol";
import type { Clock, Timer } from "@millrace/runtime";
import { ConsumerRecord } from "../consumer-record.js";
import type { Expiry } from "../expiry.js";
import type { PartitionState } from "../partitions/partition-state.js";
import type { Agenda } from "./agenda.js";
import type { GroupJournal } from "./group-journal.js";
import type { RunRoomOptions } from "./run-capacity.js";
import type { RecordSink } from "./run-intake.js";
import type { ListLimits } from "./run-options.js";
import type { RunTask } from "./run-task.js";

export interface RunListsOptions
  extends ListLimits,
    Pick<RunRoomOptions, "maxPendingBytes" | "maxPrefetchBytes"> {
  readonly journal: GroupJournal | undefined;
  /** The attempts of a whole list. Infinite without a topic for dead letters. */
  readonly maxAttempts: number;
  readonly clock: Pick<Clock, "monotonicMs" | "setTimer">;
  readonly agenda: Agenda;
  /** The partition's list has lingered. */
  onDue(state: PartitionState): void;
}

/** The list that a partition is gathering. */
interface OpenList {
  readonly state: PartitionState;
  readonly generation: number;
  readonly records: ConsumerRecord[];
  readonly maxBytes: number;
  bytes: number;
  /** Those of its first record, under which a list's attempts are committed. */
  attempts: number;
  /** Behind the empty offsets that follow its records. */
  readTo: Offset;
  /** When its first record came, by the monotonic clock. */
  begunAtMs: number;
  timer: Timer | undefined;
  isDue: boolean;
}

/** Returns whether all records have expired. The last one then stays, to expire as a single record does. */
export function dropExpired(
  task: RunTask,
  list: readonly ConsumerRecord[],
  expiry: Expiry | undefined,
): boolean {
  const expired = expiry === undefined ? [] : list.filter((record) => expiry.hasExpired(record));
  if (expired.length > 0) {
    const dropped = new Set(expired.slice(0, list.length - 1));
    task.list = list.filter((record) => !dropped.has(record));
    task.record = task.list[0] as ConsumerRecord;
    for (const record of dropped) {
      expiry?.report(record);
    }
  }
  return expired.length === list.length;
}

export class RunLists implements RecordSink {
  readonly #options: RunListsOptions;
  readonly #lists = new Map<PartitionState, OpenList>();
  /** Saves a look-up for each record. */
  #latest: OpenList | undefined;

  constructor(options: RunListsOptions) {
    this.#options = options;
  }

  hasRoom(state: PartitionState): boolean {
    if (this.#isFull(this.#listOf(state))) {
      this.release(state);
      return !this.#isFull(this.#listOf(state));
    }
    return true;
  }

  add(state: PartitionState, record: ConsumerRecord, attempts = 0): void {
    const list = this.#listOf(state);
    list.bytes += ConsumerRecord.contentBytesOf(record);
    if (list.records.push(record) === 1) {
      this.#begin(list, record, attempts);
    }
  }

  skip(state: PartitionState, record: ConsumerRecord): void {
    this.#agenda(this.#listOf(state));
    this.#options.agenda.skip(state, record);
  }

  readTo(state: PartitionState, offset: Offset): void {
    const list = this.#listOf(state);
    if (list.records.length > 0) {
      list.readTo = offset;
    } else {
      this.#options.agenda.readTo(state, offset);
    }
  }

  /** Schedules the partition's list if its time has come, and the one before it is done. */
  release(state: PartitionState): void {
    const list = this.#lists.get(state);
    const isReady = list !== undefined && (list.isDue || state.isAtStop || this.#isFull(list));
    if (isReady && !this.#options.agenda.hasUnfinished(state)) {
      this.#agenda(list);
    }
  }

  /** Whether the partition has gathered records. */
  has(state: PartitionState): boolean {
    const list = this.#lists.get(state);
    return list?.generation === state.generation && list.records.length > 0;
  }

  /** Returns undefined unless the partition has gathered records. */
  gatheringSinceMs(state: PartitionState): number | undefined {
    return this.has(state) ? this.#lists.get(state)?.begunAtMs : undefined;
  }

  /** Schedules all lists, however short they are. */
  flush(): void {
    for (const list of [...this.#lists.values()]) {
      this.#agenda(list);
    }
  }

  #isFull({ bytes, maxBytes, records }: OpenList): boolean {
    return records.length >= this.#options.maxRecords || bytes >= maxBytes;
  }

  #begin(list: OpenList, first: ConsumerRecord, attempts: number): void {
    const { clock, journal, lingerMs, maxAttempts, maxRecords, agenda } = this.#options;
    const wasList = attempts > 0 ? journal?.found(list.state)?.isList : undefined;
    list.attempts = attempts;
    if (wasList === true && attempts >= maxAttempts) {
      // Its handler hung in the last attempt, which ended the run before the list could be halved.
      agenda.beCareful(list.state, first.offset + maxRecords);
      list.attempts = 0;
    }
    list.begunAtMs = clock.monotonicMs();
    if (wasList === false || agenda.isSuspect(list.state, first.offset)) {
      // It may have ended a process, so it runs alone.
      this.#agenda(list);
    } else {
      list.timer = clock.setTimer(lingerMs, () => {
        list.isDue = true;
        this.#options.onDue(list.state);
      });
    }
  }

  #agenda(list: OpenList): void {
    const { attempts, bytes, generation, readTo, records, state } = list;
    const last = records.at(-1);
    list.timer?.cancel();
    if (last !== undefined && generation === state.generation) {
      this.#options.agenda.addList(state, records, { attempts, bytes });
      this.#options.agenda.readTo(state, Math.max(readTo, last.offset + 1));
      this.#open(state);
    }
  }

  #listOf(state: PartitionState): OpenList {
    const list = this.#latest?.state === state ? this.#latest : this.#lists.get(state);
    if (list?.generation !== state.generation) {
      this.#forgetObsolete();
      return this.#open(state);
    }
    this.#latest = list;
    return list;
  }

  #open(state: PartitionState): OpenList {
    const { maxPendingBytes, maxPrefetchBytes } = this.#options;
    const partitionCount = this.#lists.size + (this.#lists.has(state) ? 0 : 1);
    this.#latest = {
      state,
      generation: state.generation,
      records: [],
      maxBytes: Math.max(maxPendingBytes, maxPrefetchBytes / partitionCount),
      bytes: 0,
      attempts: 0,
      readTo: -1,
      begunAtMs: 0,
      timer: undefined,
      isDue: false,
    };
    this.#lists.set(state, this.#latest);
    return this.#latest;
  }

  /** Drops the lists of partitions that were sent elsewhere, or went to other members. */
  #forgetObsolete(): void {
    for (const [state, { generation, timer }] of this.#lists) {
      if (state.generation !== generation) {
        timer?.cancel();
        this.#lists.delete(state);
      }
    }
  }
}
