// One client's waits for the results of one queue. They share a long poll.
//
// Only a check ends a wait (check-wait.ts). A wait is checked when it is added, and when the feed shows a
// record about its job. Of a long list, only the waits whose jobs may have moved are checked (quiet-waits.ts).
// Ends that write no such record, such as a removal, are found by a timer: it asks
// each leader which of the awaited offsets have ended, and checks the delayed jobs in turn.
//
// Invariants:
//   1. A wait ends at most once, and has at most one check at a time.
//   2. `#endedBytes` counts exactly the results that the client has not got. A remainder would in the
//      end stop all checks. `takeResponse` asserts that none is left.

import {
  isMillraceError,
  JOB_WAITS_MAX,
  type RequestOf,
  type ResponseOf,
  WATCHED_JOBS_MAX,
} from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { assertInvariant, Budget, YoungMap, YoungSet } from "@millrace/runtime";
import { itemError } from "../../../../util/wire-error.js";
import type { QueueReader } from "../job/queue-reader.js";
import {
  type AwaitedJob,
  checkWait,
  SWITCH_OVER_MS,
  switchOverError,
  type WaitEnd,
} from "./check-wait.js";
import { areQuiet, type PlacedWait } from "./quiet-waits.js";
import type { FeedListener, FeedResult } from "./result-feed.js";

type Response = ResponseOf<"awaitJobs">;

const TICK_MS = 400;
const CHECKS_AT_ONCE = new Budget("results.checks", 64);
const CHECKS_IN_ROW = new Budget("results.checks.in.row", 64);
/** A tick asks the leaders about this many waits, so more waits take turns. */
const WATCHED_PER_TICK = 2_000;
/** A tick checks this many of the waits that no leader can watch. */
const CHECKS_PER_TICK = 200;
/** The pauses between the checks after the note of a failure, which precedes the job's rejection. */
const FAILURE_PAUSES_MS = [5, 10, 20, 40, 80];
/** A wait fails when no check of it has succeeded for this long. */
const OUTAGE_TIMEOUT_MS = 120_000;
/** No check starts while this much waits for the client. A response ends behind it too. */
const RESPONSE_BYTES = new Budget("results.response.bytes", 1024 * 1024);
/** A larger result is read again by its check. */
const FEED_RESULT_BYTES_MAX = new Budget("results.fed.bytes", 4_096);

interface Wait extends AwaitedJob {
  readonly waitId: number;
  /** The id under which `#byJobId` has the wait. */
  listedAs: string;
  isChecking: boolean;
  /** Its leader has not answered a tick's question about it. */
  isAsked: boolean;
  failingSinceMs: number | undefined;
  pausesMs: number[] | undefined;
}

export class WaitSession implements FeedListener {
  readonly reader: QueueReader;
  /** Ends the parked request. */
  wake: (() => void) | undefined;
  readonly #waits = new YoungMap<number, Wait>();
  readonly #byJobId = new YoungMap<string, Set<Wait>>();
  readonly #due = new YoungSet<Wait>();
  /** The waits whose record is unknown or whose check has failed, in the order of their turns. */
  readonly #unwatched = new Set<Wait>();
  readonly #updated = new YoungSet<Wait>();
  readonly #ended: Response["ended"][number][] = [];
  #endedBytes = 0;
  #checkCount = 0;
  #checksInRow = 0;
  /** The waits about which the next ticks ask, last one first. */
  #toWatch: Wait[] = [];
  /** The looks at long lists of new waits follow each other. */
  #sifted: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;
  #takenOverAtMs: number | undefined;

  constructor(reader: QueueReader) {
    this.reader = reader;
  }

  /** The waits whose ends the client has not got. */
  get size(): number {
    return this.#waits.size + this.#ended.length;
  }

  get isEmpty(): boolean {
    return this.#waits.size === 0;
  }

  /** A full page of found records is worth a response: with them, the client's next session needs no searches. */
  get hasResponse(): boolean {
    return this.#ended.length > 0 || this.#updated.size >= JOB_WAITS_MAX || this.isEmpty;
  }

  change({ added, dropped }: RequestOf<"awaitJobs">): void {
    const placed: (Wait & PlacedWait)[] = [];
    for (const { jobId, previous, record, waitId } of added) {
      this.#remove(waitId);
      const wait: Wait = {
        waitId,
        jobId,
        record,
        previous,
        listedAs: jobId,
        isSearched: false,
        isChecking: false,
        isAsked: false,
        feedResult: undefined,
        resultMissingSinceMs: undefined,
        failingSinceMs: undefined,
        pausesMs: undefined,
      };
      this.#waits.set(waitId, wait);
      this.#list(wait);
      if (record !== null && added.length > CHECKS_AT_ONCE.limit) {
        placed.push(wait as Wait & PlacedWait);
      } else {
        this.#due.add(wait);
      }
    }
    for (const [partition, waits] of Map.groupBy(placed, ({ record }) => record.partition)) {
      this.#sifted = this.#sifted.then(() => this.#sift(partition, waits));
    }
    for (const waitId of dropped) {
      this.#remove(waitId);
    }
    this.#tickLater();
    // A quick job's result arrives together with its wait. Its write begins first, and the check runs during the sync.
    const { clock } = this.reader.broker.runtime;
    clock.defer(() => clock.defer(() => this.#startChecks()));
  }

  takeResponse(): Response {
    let [count, bytes] = [0, 0];
    while (count < Math.min(this.#ended.length, JOB_WAITS_MAX) && bytes < RESPONSE_BYTES.limit) {
      bytes += this.#ended[count++]?.value?.length ?? 0;
    }
    this.#endedBytes -= bytes;
    assertInvariant(
      count < this.#ended.length || this.#endedBytes === 0,
      "no bytes are counted without an unsent result",
      this.#endedBytes,
    );
    const updated: Response["updated"][number][] = [];
    for (const wait of this.#updated) {
      const { jobId, previous, record, waitId } = wait;
      this.#updated.delete(wait);
      if (updated.push({ waitId, jobId, record, previous }) === JOB_WAITS_MAX) {
        break;
      }
    }
    this.#startChecks();
    return { ended: this.#ended.splice(0, count), updated };
  }

  onResult(result: FeedResult): void {
    const { isFailure, jobId, recordName, value } = result;
    for (const name of jobId === recordName ? [jobId] : [jobId, recordName]) {
      for (const wait of this.#byJobId.get(name) ?? []) {
        if (isFailure) {
          wait.pausesMs = [...FAILURE_PAUSES_MS];
        } else if (!this.#due.has(wait) && (value?.length ?? 0) <= FEED_RESULT_BYTES_MAX.limit) {
          wait.feedResult = { ...result, value: value && new Uint8Array(value) };
        }
        this.#checkSoon(wait);
      }
    }
  }

  onGap(): void {
    for (const wait of this.#waits.values()) {
      this.#checkSoon(wait);
    }
  }

  close(): void {
    this.#timer?.cancel();
    this.#waits.clear();
    this.#due.clear();
    this.wake?.();
  }

  #has(wait: Wait): boolean {
    return this.#waits.get(wait.waitId) === wait;
  }

  #list(wait: Wait): void {
    wait.listedAs = wait.jobId;
    this.#byJobId.set(wait.jobId, (this.#byJobId.get(wait.jobId) ?? new Set()).add(wait));
  }

  #unlist(wait: Wait): void {
    const waits = this.#byJobId.get(wait.listedAs);
    if (waits?.delete(wait) === true && waits.size === 0) {
      this.#byJobId.delete(wait.listedAs);
    }
  }

  #remove(waitId: number): void {
    const wait = this.#waits.get(waitId);
    if (wait !== undefined) {
      this.#waits.delete(waitId);
      this.#unlist(wait);
      this.#due.delete(wait);
      this.#unwatched.delete(wait);
      this.#updated.delete(wait);
    }
  }

  #end(wait: Wait, end: WaitEnd): void {
    if (this.#has(wait)) {
      this.#remove(wait.waitId);
      this.#ended.push({ waitId: wait.waitId, ...end });
      this.#endedBytes += end.value?.length ?? 0;
      this.wake?.();
    }
  }

  #fail(wait: Wait, error: unknown): void {
    const nowMs = this.reader.broker.runtime.clock.monotonicMs();
    wait.failingSinceMs ??= nowMs;
    if (
      !isMillraceError(error) ||
      !error.retriable ||
      nowMs - wait.failingSinceMs >= OUTAGE_TIMEOUT_MS
    ) {
      this.#end(wait, { end: "error", value: null, ...itemError(error) });
    } else if (this.#has(wait)) {
      this.#unwatched.add(wait);
    }
  }

  /** Checks only those of the waits that need it. Never rejects. */
  async #sift(partition: number, added: readonly (Wait & PlacedWait)[]): Promise<void> {
    // A check that has begun meanwhile may have changed a wait's record.
    const waits = added
      .filter((wait) => this.#has(wait) && (wait as Wait).record?.partition === partition)
      .sort((one, other) => one.record.offset - other.record.offset);
    // The checks meet the cause of a failure again, and report it.
    const quiet =
      waits.length === 0 ? [] : await areQuiet(this.reader, partition, waits).catch(() => []);
    for (const wait of waits.filter((_, at) => !quiet[at])) {
      this.#checkSoon(wait);
    }
    await new Promise<void>((resolve) => this.reader.broker.runtime.clock.defer(resolve));
  }

  #checkSoon(wait: Wait): void {
    if (this.#has(wait)) {
      this.#due.add(wait);
      this.#startChecks();
    }
  }

  #startChecks(): void {
    for (const wait of this.#due) {
      const isBusy =
        this.#checkCount === CHECKS_AT_ONCE.limit || this.#checksInRow === CHECKS_IN_ROW.limit;
      if (isBusy || this.#endedBytes >= RESPONSE_BYTES.limit) {
        return;
      }
      if (!wait.isChecking) {
        this.#countInRow();
        void this.#check(wait);
      }
    }
  }

  /** Checks that find everything in memory never wait, so they must leave the event loop to others. */
  #countInRow(): void {
    if (++this.#checksInRow === CHECKS_IN_ROW.limit) {
      this.reader.broker.runtime.clock.defer(() => {
        this.#checksInRow = 0;
        this.#startChecks();
      });
    }
  }

  /** Never rejects. */
  async #check(wait: Wait): Promise<void> {
    const { previous, record } = wait;
    this.#due.delete(wait);
    this.#unwatched.delete(wait);
    this.#checkCount += 1;
    wait.isChecking = true;
    try {
      const end = await checkWait(this.reader, wait);
      wait.failingSinceMs = undefined;
      if (end !== undefined) {
        this.#end(wait, end);
      } else if (this.#has(wait)) {
        this.#keep(wait, previous !== wait.previous || (record === null && wait.record !== null));
      }
    } catch (error) {
      this.#fail(wait, error);
    }
    this.#checkCount -= 1;
    wait.isChecking = false;
    this.#startChecks();
  }

  #keep(wait: Wait, isUpdated: boolean): void {
    if (isUpdated) {
      this.#updated.add(wait);
      if (this.hasResponse) {
        this.wake?.();
      }
    }
    if (wait.listedAs !== wait.jobId) {
      // The feed may have shown the result under the job's own id meanwhile.
      this.#unlist(wait);
      this.#list(wait);
      this.#due.add(wait);
    }
    if (wait.record === null) {
      this.#unwatched.add(wait);
    }
    const pauseMs = wait.pausesMs?.shift();
    if (pauseMs !== undefined) {
      this.reader.broker.runtime.clock.setTimer(pauseMs, () => this.#checkSoon(wait));
    }
  }

  #tickLater(): void {
    if (this.#waits.size > 0) {
      this.#timer ??= this.reader.broker.runtime.clock.setTimer(TICK_MS, () => this.#tick());
    }
  }

  #tick(): void {
    this.#timer = undefined;
    this.#endAfterTakeOver();
    for (const wait of this.#unwatched.values().take(CHECKS_PER_TICK).toArray()) {
      this.#checkSoon(wait);
    }
    this.#toWatch = this.#toWatch.length > 0 ? this.#toWatch : [...this.#waits.values()];
    const placed = this.#toWatch
      .splice(-WATCHED_PER_TICK)
      .filter((wait) => wait.record !== null && !wait.isAsked && this.#has(wait));
    for (const [partition, waits] of Map.groupBy(placed, ({ record }) => record?.partition ?? 0)) {
      void this.#watch(partition, waits);
    }
    this.#tickLater();
  }

  #endAfterTakeOver(): void {
    const takeOver = switchOverError(this.reader);
    const nowMs = this.reader.broker.runtime.clock.monotonicMs();
    this.#takenOverAtMs = takeOver && (this.#takenOverAtMs ?? nowMs);
    if (nowMs - (this.#takenOverAtMs ?? nowMs) >= SWITCH_OVER_MS) {
      for (const wait of this.#waits.values()) {
        if (!wait.isChecking && !this.#due.has(wait)) {
          this.#fail(wait, takeOver);
        }
      }
    }
  }

  /** Never rejects. */
  async #watch(partition: number, waits: readonly Wait[]): Promise<void> {
    const offsetOf = ({ record }: Wait): number => record?.offset ?? 0;
    for (const wait of waits) {
      wait.isAsked = true;
    }
    try {
      for (let at = 0; at < waits.length; at += WATCHED_JOBS_MAX) {
        const some = waits.slice(at, at + WATCHED_JOBS_MAX);
        const ended = new Set(await this.reader.ended(partition, some.map(offsetOf)));
        for (const wait of some.filter((it) => ended.has(offsetOf(it)))) {
          this.#checkSoon(wait);
        }
      }
    } catch {
      // Their checks meet the same cause, and report it.
      for (const wait of waits.filter((it) => this.#has(it))) {
        this.#unwatched.add(wait);
      }
    }
    for (const wait of waits) {
      wait.isAsked = false;
    }
  }
}
