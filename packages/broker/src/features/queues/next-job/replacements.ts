// Keeps a replaced job from starting after its replacement, or beside it. A *replacement* is a record
// that was sent with `replace`. It replaces the older jobs of its id in its partition.
//
// Nothing happens before the replacement has its turn, so a steady debounce behind a backlog still runs.
// It then removes the older jobs that wait or retry. While an older one runs, the replacement waits in
// the window, and that job is removed in place of a retry.
//
// A *successor* is a replacement that the handler of a job has added under that job's id. It spares that
// job, and the retries of the id's failed jobs: they keep their attempts, and it waits until they have ended.
// If a later attempt has added a successor too, only that one runs. It is also *outdated* by any other
// replacement that comes after that job, a *new version*. It then replaces nothing, and is removed.
//
// Invariants:
//   1. A replacement is locked only when every older job of its id is finished.
//   2. Its worker gets it only when that is durable, so no later leader can start such a job.
//
// The partition's index of names gives the older jobs, so this class stores nothing of its own.

import {
  type DecodedRecord,
  EXPIRY_HEADER,
  followedJobIn,
  isNewVersion,
  type JobRecord,
  jobIdAt,
  nameKinds,
  type Offset,
  RecordWalker,
  readIdMark,
  readRecordId,
  type Successor,
  successorIn,
} from "@millrace/protocol";
import { Budget, decodeUtf8, jobClock } from "@millrace/runtime";
import type { OpenBatch } from "../../../partitions/batch-cursor.js";
import { headerText } from "../../../util/header-text.js";
import { within } from "../../../util/within.js";
import { AFTER_ANOTHER_JOB, one, type Span } from "../jobs/queue-window.js";
import { changeJobs, changeReleased } from "../jobs/transitions.js";
import type { OpenQueue } from "../open-queue.js";
import { findHashes, hasVersionBetween, isCopy, KINDS, unfinishedJobs } from "./jobs-by-id.js";

interface Succession extends Successor {
  readonly id: Uint8Array;
  readonly followed: JobRecord;
  /** The older jobs that it only waits for. */
  readonly spared: readonly Offset[];
  /** The look-up finds an earlier new version. Later records are searched when the followed job has ended. */
  isOutdated: boolean | undefined;
  /** The search for that answer. It never rejects. */
  search?: Promise<void> | undefined;
}

interface Replacement {
  readonly offset: Offset;
  /** The older jobs of its id that were unfinished at the look-up, and that it removes. No others can appear. */
  readonly older: Offset[];
  readonly succession: Succession | undefined;
  /** The end of an older job may not be durable yet. */
  readonly needsWrite: boolean;
  /** NaN without a `ttlMs`. */
  readonly expiresAtMs: number;
}

/** Further successors wait by a delay, so that they can be parked, and do not fill the window. */
const WAITING_MAX = new Budget("queue.waiting.successors", 256);
const REST_MS = { min: 1_000, max: 60_000 };
/** A fetch waits this long for the delay log. The successor then rests, and other jobs pass it. */
const DELAYED_WAIT_MS = 1_000;
/** For this long after a missing answer, fetches do not wait for the delay log at all. */
const SILENCE_MS = 10_000;
/** The look-ups that are kept. A forgotten one is repeated. */
const KNOWN_MAX = 8_192;
/** A look-up searches at most about this many finished offsets. */
const SEARCHED_MAX = 100_000;

/** The ids of each batch's replacements, by offset. */
const idsByBatch = new WeakMap<OpenBatch, ReadonlyMap<Offset, Uint8Array>>();

function replacementsIn(batch: OpenBatch): ReadonlyMap<Offset, Uint8Array> {
  const known = idsByBatch.get(batch);
  if (known !== undefined) {
    return known;
  }
  const ids = new Map<Offset, Uint8Array>();
  const bytes = batch.cut(0, batch.offsets.length);
  for (const walker = new RecordWalker(batch.header, bytes); walker.next();) {
    const start = walker.valueStart + Math.max(0, walker.valueLength);
    const id = readRecordId(bytes, start, walker.end);
    if (id !== undefined && readIdMark({ bytes, start, end: walker.end }, id)?.rule === "replace") {
      ids.set(walker.offset, id);
    }
  }
  idsByBatch.set(batch, ids);
  return ids;
}

export class Replacements {
  readonly #queue: OpenQueue;
  readonly #known = new Map<Offset, Replacement>();
  /** The replacements that wait for an older job. */
  readonly #waiting = new Set<Replacement>();
  /** By the offset of the job that they have waited for. */
  readonly #replacers = new Map<Offset, Replacement>();
  /** The end of every job before this offset is durable. */
  #storedStart: Offset;
  /** The window's revision at the last `resume`. */
  #revision = Number.NEGATIVE_INFINITY;
  #silentUntilMs = Number.NEGATIVE_INFINITY;

  constructor(queue: OpenQueue) {
    this.#queue = queue;
    this.#storedStart = queue.window.start;
  }

  get areWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Returns a promise after which to call again, until `passOver` and `start` can take the job. */
  prepare(batch: OpenBatch, offset: Offset): Promise<void> | undefined {
    const isReplacement = replacementsIn(batch).has(offset);
    const known = this.#known.get(offset);
    if (isReplacement && known === undefined) {
      return this.#lookUp(batch, offset);
    }
    const succession = known?.succession;
    const answer =
      succession && this.#needsAnswer(known) ? this.#ask(offset, succession) : undefined;
    const mayRemove =
      (known?.older.length ?? 0) > 0 ||
      this.#replacers.has(offset) ||
      succession?.isOutdated === true;
    return answer ?? (mayRemove && this.#needsRoom ? this.store() : undefined);
  }

  /** Whether the job can be locked together with the one before it. */
  isPlain(batch: OpenBatch, offset: Offset): boolean {
    const known = this.#known.get(offset);
    const isClear =
      !replacementsIn(batch).has(offset) || (known?.older.length === 0 && !known.succession);
    return isClear && !this.#replacers.has(offset);
  }

  /** Removes a job whose replacement has waited for it, or lets a replacement wait. Returns whether it did. */
  passOver(offset: Offset): boolean {
    const { window } = this.#queue;
    const replacer = this.#replacers.get(offset);
    this.#replacers.delete(offset);
    if (replacer !== undefined && this.#willRun(replacer)) {
      this.#remove(offset);
      return true;
    }
    const own = this.#known.get(offset);
    if (own?.succession?.isOutdated === true) {
      // Only a job in the window can be removed.
      changeJobs(window, one(offset), { event: "awaitReplaced", untilMs: AFTER_ANOTHER_JOB });
      this.#remove(offset);
      return true;
    }
    if (own !== undefined && this.#needsAnswer(own)) {
      this.#rest(offset, this.#queue.nowMs() + REST_MS.min);
      return true;
    }
    if (own === undefined || !this.#mustWait(own) || !this.#willRun(own)) {
      return false;
    }
    // So at most one replacement waits for a job, however long that takes.
    if (this.#removeOlder(own)) {
      this.#wait(own);
      for (const running of own.older) {
        this.#replacers.set(running, own);
      }
    }
    return true;
  }

  /** Removes the jobs that this one replaces. Returns false if `prepare` must first make room for more. */
  start(offset: Offset): boolean {
    const own = this.#known.get(offset);
    return own === undefined || !this.#willRun(own) || this.#removeOlder(own);
  }

  /** Whether a worker may get these jobs only after `store`. */
  needWrite(spans: readonly Span[]): boolean {
    for (const { first, last } of this.#known.size > 0 ? spans : []) {
      for (let offset = first; offset <= last; offset++) {
        if (this.#known.get(offset)?.needsWrite === true) {
          return true;
        }
      }
    }
    return false;
  }

  /** @throws MillraceError if the queue has closed */
  async store(): Promise<void> {
    const { start } = this.#queue.window;
    await this.#queue.storeNow();
    this.#storedStart = Math.max(this.#storedStart, start);
  }

  /**
   * Makes the replacements due whose older jobs have stopped running, or have ended if they are spared.
   * @param nowMs the caller's reading. By a later one they would not be due yet, and no timer wakes them.
   */
  resume(nowMs: number): void {
    const { window } = this.#queue;
    if (this.#waiting.size === 0 || window.revision === this.#revision) {
      return;
    }
    for (const replacement of this.#waiting) {
      const { offset } = replacement;
      if (window.find(offset)?.untilMs !== AFTER_ANOTHER_JOB) {
        this.#waiting.delete(replacement);
      } else if (!this.#mustWait(replacement)) {
        changeJobs(window, one(offset), { event: "retryNow", untilMs: nowMs });
        this.#waiting.delete(replacement);
      }
    }
    this.#revision = window.revision;
  }

  #mustWait({ older, succession }: Replacement): boolean {
    return (
      older.some((each) => this.#isRunning(each)) ||
      succession?.spared.some((each) => this.#queue.window.isUnfinished(each)) === true
    );
  }

  #needsAnswer(own: Replacement): boolean {
    return (
      own.succession !== undefined &&
      own.succession.isOutdated === undefined &&
      !this.#mustWait(own)
    );
  }

  #wait(own: Replacement): void {
    const { window } = this.#queue;
    if (own.succession === undefined || this.#waiting.size < WAITING_MAX.limit) {
      this.#waiting.add(own);
      changeJobs(window, one(own.offset), { event: "awaitReplaced", untilMs: AFTER_ANOTHER_JOB });
    } else {
      const nowMs = this.#queue.nowMs();
      const spared = own.succession.spared.map((each) => window.findAnywhere(each));
      const dueMs = Math.max(nowMs, ...spared.map((job) => (job && !job.holder ? job.untilMs : 0)));
      this.#rest(own.offset, Math.min(dueMs + REST_MS.min, nowMs + REST_MS.max));
    }
  }

  #rest(offset: Offset, untilMs: number): void {
    this.#queue.wakeAt(untilMs);
    changeJobs(this.#queue.window, one(offset), { event: "awaitReplaced", untilMs });
  }

  #isRunning(offset: Offset): boolean {
    return this.#queue.window.find(offset)?.holder !== undefined;
  }

  /** A replacement that was removed or has expired replaces nothing. */
  #willRun({ expiresAtMs, offset }: Replacement): boolean {
    const { runtime, window } = this.#queue;
    const hasExpired = expiresAtMs <= jobClock(runtime.clock).nowMs();
    return !hasExpired && window.isUnfinished(offset) && !window.removed.pending.has(offset);
  }

  /** One write must hold all changed pages. */
  get #needsRoom(): boolean {
    const { parked, removed } = this.#queue.window;
    return parked.needsWrite || removed.needsWrite;
  }

  /** Removes the older jobs that do not run. Returns false if a write must come before the rest. */
  #removeOlder({ older }: Replacement): boolean {
    for (let at = older.length - 1; at >= 0; at--) {
      if (!this.#isRunning(older[at] as Offset)) {
        if (this.#needsRoom) {
          return false;
        }
        this.#remove(older.splice(at, 1)[0] as Offset);
      }
    }
    return true;
  }

  #remove(offset: Offset): void {
    const { counts, notes, window } = this.#queue;
    const { outcomes, removed } = window;
    const spans = changeReleased(window, one(offset), () => true, { event: "remove", untilMs: 0 });
    this.#replacers.delete(offset);
    if (spans.length > 0) {
      // A pending removal has been counted before.
      counts.removed += removed.pending.has(offset) ? 0 : 1;
      removed.complete(offset);
      removed.addFinished(spans);
      this.#queue.noteRemoved(spans);
      outcomes.forgetBefore(removed.trim());
      notes.endAttempt(one(offset), true);
    }
  }

  /** Looks up the batch's replacements from `first` on together. */
  async #lookUp(batch: OpenBatch, first: Offset): Promise<void> {
    const { partition, window } = this.#queue;
    if (window.start - this.#storedStart > SEARCHED_MAX) {
      await this.store();
    }
    const wanted = [...replacementsIn(batch)].filter(
      ([offset]) =>
        offset === first ||
        (offset > first && !this.#known.has(offset) && window.isUnfinished(offset)),
    );
    const hashes = wanted.flatMap(([, id]) =>
      KINDS.map((kind) => partition.names.hashOf(id, kind)),
    );
    const pages = await findHashes(this.#queue, hashes, this.#storedStart);
    const found: Replacement[] = [];
    for (const [at, [offset, id]] of wanted.entries()) {
      const jobs = new Map<Offset, DecodedRecord>();
      let needsWrite = false;
      for (let place = at * KINDS.length; place < (at + 1) * KINDS.length; place++) {
        const page = pages.get(place) ?? [];
        if ((page[0] ?? offset) < offset) {
          needsWrite = true;
          const name = { hash: hashes[place] as number, id, end: offset };
          for await (const job of unfinishedJobs(this.#queue, name, page)) {
            jobs.set(job.offset, job);
          }
        }
      }
      const record = batch.record(offset) as DecodedRecord;
      const expiresAtMs = Number(headerText(record.headers, EXPIRY_HEADER));
      const succession = await this.#successionOf(record, id, [...jobs.values()]);
      const older = [...jobs.keys()].filter((each) => !succession?.spared.includes(each));
      found.push({ offset, older, succession, needsWrite, expiresAtMs });
    }
    this.#forgetSome();
    for (const replacement of found.filter(({ offset }) => !this.#known.has(offset))) {
      this.#known.set(replacement.offset, replacement);
    }
  }

  async #successionOf(
    record: DecodedRecord,
    id: Uint8Array,
    older: readonly DecodedRecord[],
  ): Promise<Succession | undefined> {
    const { partition, topic } = this.#queue.partition;
    const successor = successorIn(record.headers, topic);
    const followed = followedJobIn(record.headers, topic);
    if (successor === undefined || followed === undefined) {
      return undefined;
    }
    const { follows } = successor;
    const spared = older.filter(
      (job) =>
        isCopy(job) ||
        jobIdAt({ topic, partition, offset: job.offset, timestamp: job.timestamp }) === follows,
    );
    const isOutdated =
      followed.partition === partition &&
      (await hasVersionBetween(this.#queue, id, followed.offset, record.offset));
    return {
      ...successor,
      id,
      followed,
      spared: spared.map(({ offset }) => offset),
      isOutdated: isOutdated || undefined,
    };
  }

  /** Finds out whether the successor is outdated. Returns a promise if a fetch should wait for that. */
  #ask(offset: Offset, succession: Succession): Promise<void> | undefined {
    const queue = this.#queue;
    const noteSilence = (): void => {
      this.#silentUntilMs = queue.nowMs() + SILENCE_MS;
    };
    succession.search ??= this.#isOutdatedLater(offset, succession).then(
      (isOutdated) => {
        succession.isOutdated = isOutdated;
      },
      () => {
        succession.search = undefined;
        noteSilence();
      },
    );
    return queue.nowMs() < this.#silentUntilMs
      ? undefined
      : within(queue.runtime.clock, DELAYED_WAIT_MS, succession.search).catch(noteSilence);
  }

  /** A job moves from the delay log to its topic, so this order cannot miss it. For a moment it is in both. */
  async #isOutdatedLater(
    offset: Offset,
    { followed, follows, id, sendHash }: Succession,
  ): Promise<boolean> {
    const queue = this.#queue;
    const { partition } = queue;
    const delayed = await queue.findDelayed(partition.topicId, decodeUtf8(id, 0, id.length));
    if (delayed?.successor?.follows === follows && delayed.successor.sendHash !== sendHash) {
      return true;
    }
    // The followed job was due before its timestamp, so this is not its own entry.
    if (delayed?.isNewVersion === true && (delayed.record?.deliverAt ?? 0) > followed.timestamp) {
      return true;
    }
    const hash = partition.names.hashOf(id, nameKinds.id);
    const page = (await findHashes(queue, [hash], offset + 1)).get(0) ?? [];
    const end = partition.readableEnd(queue.isolation());
    for await (const job of unfinishedJobs(queue, { hash, id, end }, page)) {
      const isSibling = successorIn(job.headers, partition.topic)?.follows === follows;
      if ((isSibling && !isCopy(job)) || isNewVersion(job.headers, partition.topic)) {
        return true;
      }
    }
    return false;
  }

  #forgetSome(): void {
    if (this.#known.size <= KNOWN_MAX) {
      return;
    }
    for (const offset of this.#known.keys()) {
      // A fetch may not have asked `needWrite` about its locks yet.
      if (!this.#isRunning(offset)) {
        this.#known.delete(offset);
      }
    }
    for (const offset of this.#replacers.keys()) {
      if (!this.#queue.window.isUnfinished(offset)) {
        this.#replacers.delete(offset);
      }
    }
  }
}
