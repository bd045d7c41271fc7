// Keeps a replaced job from starting after its replacement, or beside it. A *replacement* is a record
// that was sent with `replace`. It replaces the older jobs of its id in its partition.
//
// Nothing happens before the replacement has its turn, so a steady debounce behind a backlog still runs.
// It then removes the older jobs that wait or retry. While an older one runs, the replacement waits in
// the window, and that job is removed in place of a retry.
//
// Invariants:
//   1. A replacement is locked only when every older job of its id is finished.
//   2. Its worker gets it only when that is durable, so no later leader can start such a job.
//
// The partition's index of names gives the older jobs, so this class stores nothing of its own.

import {
  type DecodedRecord,
  EXPIRY_HEADER,
  isSealed,
  nameKinds,
  type Offset,
  RECORD_COPY_HEADER,
  RECORD_ID_HEADER,
  RecordWalker,
  readIdMark,
  readRecordId,
  replayOriginIn,
} from "@millrace/protocol";
import { Budget, jobClock } from "@millrace/runtime";
import { BatchCursor, type OpenBatch } from "../../../partitions/batch-cursor.js";
import { headerText } from "../../../util/header-text.js";
import { sameBytes } from "../../../util/same-bytes.js";
import { within } from "../../../util/within.js";
import { AFTER_ANOTHER_JOB, one, type Span } from "../jobs/queue-window.js";
import { changeJobs, changeReleased } from "../jobs/transitions.js";
import type { OpenQueue } from "../open-queue.js";

interface Replacement {
  readonly offset: Offset;
  /** The older jobs of its id that were unfinished at the look-up. No others can appear. */
  readonly older: Offset[];
  /** The end of an older job may not be durable yet. */
  readonly needsWrite: boolean;
  /** NaN without a `ttlMs`. */
  readonly expiresAtMs: number;
}

/** A replayed job has its id as an alias. */
const KINDS = [nameKinds.id, nameKinds.alias];
const PAGE_OFFSETS = new Budget("queue.replaced.offsets", 64);
/** A fetch waits this long for an index that is being built. Its worker then asks again. */
const INDEX_WAIT_MS = 2_000;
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

/** Any sender can copy an id into its headers. Such a record is a job of that id only as an unchanged replay. */
function isJobOf(record: DecodedRecord, id: Uint8Array, topic: string): boolean {
  const { headers } = record;
  const own = headers.findLast(({ key }) => key === RECORD_ID_HEADER)?.value;
  const isCopy = headers.some(({ key }) => key === RECORD_COPY_HEADER);
  const isOwn = !isCopy || (replayOriginIn(headers, topic) !== undefined && isSealed(record));
  return isOwn && own !== null && own !== undefined && sameBytes(own, id);
}

export class Replacements {
  readonly #queue: OpenQueue;
  readonly #known = new Map<Offset, Replacement>();
  /** The replacements that wait for a running job. */
  readonly #waiting = new Set<Replacement>();
  /** By the offset of the job that they have waited for. */
  readonly #successors = new Map<Offset, Replacement>();
  /** The end of every job before this offset is durable. */
  #storedStart: Offset;
  /** The window's revision at the last `resume`. */
  #revision = Number.NEGATIVE_INFINITY;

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
    const mayRemove = (known?.older.length ?? 0) > 0 || this.#successors.has(offset);
    return mayRemove && this.#needsRoom ? this.store() : undefined;
  }

  /** Whether the job can be locked together with the one before it. */
  isPlain(batch: OpenBatch, offset: Offset): boolean {
    const known = this.#known.get(offset);
    const isClear = !replacementsIn(batch).has(offset) || known?.older.length === 0;
    return isClear && !this.#successors.has(offset);
  }

  /** Removes a job whose replacement has waited for it, or lets a replacement wait. Returns whether it did. */
  passOver(offset: Offset): boolean {
    const { window } = this.#queue;
    const successor = this.#successors.get(offset);
    this.#successors.delete(offset);
    if (successor !== undefined && this.#willRun(successor)) {
      this.#remove(offset);
      return true;
    }
    const own = this.#known.get(offset);
    const running = own?.older.filter((older) => this.#isRunning(older)) ?? [];
    if (own === undefined || running.length === 0 || !this.#willRun(own)) {
      return false;
    }
    // So at most one replacement waits for a running job, however long that takes.
    if (this.#removeOlder(own)) {
      changeJobs(window, one(offset), { event: "awaitReplaced", untilMs: AFTER_ANOTHER_JOB });
      this.#waiting.add(own);
      for (const older of running) {
        this.#successors.set(older, own);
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
   * Makes the replacements due whose older jobs have stopped running.
   * @param nowMs the caller's reading. By a later one they would not be due yet, and no timer wakes them.
   */
  resume(nowMs: number): void {
    const { window } = this.#queue;
    if (this.#waiting.size === 0 || window.revision === this.#revision) {
      return;
    }
    for (const replacement of this.#waiting) {
      const { offset, older } = replacement;
      if (window.find(offset)?.untilMs !== AFTER_ANOTHER_JOB) {
        this.#waiting.delete(replacement);
      } else if (!older.some((each) => this.#isRunning(each))) {
        changeJobs(window, one(offset), { event: "retryNow", untilMs: nowMs });
        this.#waiting.delete(replacement);
      }
    }
    this.#revision = window.revision;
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
    this.#successors.delete(offset);
    if (spans.length > 0) {
      // A pending removal has been counted before.
      counts.removed += removed.pending.has(offset) ? 0 : 1;
      removed.complete(offset);
      removed.addFinished(spans);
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
    const pages = await this.#find(hashes, this.#storedStart);
    const found: Replacement[] = [];
    for (const [at, [offset, id]] of wanted.entries()) {
      const older = new Set<Offset>();
      let needsWrite = false;
      for (let place = at * KINDS.length; place < (at + 1) * KINDS.length; place++) {
        const page = pages.get(place) ?? [];
        if ((page[0] ?? offset) < offset) {
          needsWrite = true;
          await this.#addOlder(older, { hash: hashes[place] as number, id, offset }, page);
        }
      }
      const { headers } = batch.record(offset) as DecodedRecord;
      const expiresAtMs = Number(headerText(headers, EXPIRY_HEADER));
      found.push({ offset, older: [...older], needsWrite, expiresAtMs });
    }
    this.#forgetSome();
    for (const replacement of found.filter(({ offset }) => !this.#known.has(offset))) {
      this.#known.set(replacement.offset, replacement);
    }
  }

  /** Reads each unfinished candidate, because hashes collide. It skips the finished ones page by page. */
  async #addOlder(
    older: Set<Offset>,
    { hash, id, offset: end }: { hash: number; id: Uint8Array; offset: Offset },
    firstPage: readonly Offset[],
  ): Promise<void> {
    const { partition, runtime, window } = this.#queue;
    const cursor = new BatchCursor(partition, runtime.compute, "one batch");
    for (let page = firstPage; page.length > 0;) {
      for (const offset of page.filter((each) => each < end && window.isUnfinished(each))) {
        const record = (await cursor.getIfStored(offset, this.#queue.isolation()))?.record(offset);
        if (record !== undefined && isJobOf(record, id, partition.topic)) {
          older.add(offset);
        }
      }
      const from = window.firstUnfinished((page[PAGE_OFFSETS.limit - 1] ?? end) + 1);
      page = from < end ? ((await this.#find([hash], from)).get(0) ?? []) : [];
    }
  }

  #find(hashes: readonly number[], from: Offset): Promise<ReadonlyMap<number, readonly Offset[]>> {
    const { logStartOffset, names } = this.#queue.partition;
    const query = { from: Math.max(from, logStartOffset), sinceMs: 0, limit: PAGE_OFFSETS.limit };
    names.expectLookUps();
    return within(this.#queue.runtime.clock, INDEX_WAIT_MS, names.index.find(hashes, query));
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
    for (const offset of this.#successors.keys()) {
      if (!this.#queue.window.isUnfinished(offset)) {
        this.#successors.delete(offset);
      }
    }
  }
}
