// Incremental fetch sessions (KIP-227): the broker remembers which partitions a reader wants and
// what it was told last, so that requests and answers carry only what changed. It decides what a
// request means for its session; reading and waiting are the fetch handler's.

import type { RequestOf, ResponseOf, WireErrorName } from "@millrace/protocol";
import { YoungMap } from "@millrace/runtime";
import { PartitionMap, type PartitionName } from "../util/partition-map.js";
import { IdlePartitions } from "./idle-partitions.js";

export type FetchRequest = RequestOf<"fetch">;
export type FetchPartition = FetchRequest["partitions"][number];
export type FetchedPartition = ResponseOf<"fetch">["partitions"][number];

/** The maximum number of partitions in one session. */
export const SESSION_PARTITIONS_MAX = 100_000;
/**
 * The maximum number of partitions in all sessions, so that their memory does not depend on the
 * number of clients.
 */
export const ALL_SESSIONS_PARTITIONS_MAX = 500_000;
const SESSION_EPOCH_MAX = 0x7fffffff;

interface SessionPartition {
  request: FetchPartition;
  /** The value in the last response; -1 before the first. */
  highWatermark: number;
  logStartOffset: number;
  /** Its place in the reading order. One that returned records moves to the end, so that none starves. */
  turn: number;
}

const inReadingOrder = (partitions: SessionPartition[]): FetchPartition[] =>
  partitions.sort((one, other) => one.turn - other.turn).map(({ request }) => request);

export class FetchSession {
  readonly id: number;
  readonly owner: object;
  /** The epoch that the next request must name. */
  epoch = 1;
  lastUsedMs: number;
  /** Ends the wait of the fetch that is parked in this session; a newer one supersedes it. */
  supersede: (() => void) | undefined;
  readonly idle: IdlePartitions<SessionPartition> = new IdlePartitions(() => this.supersede?.());
  readonly #byName = new PartitionMap<SessionPartition>();
  #size = 0;
  #nextTurn = 0;

  constructor(options: { id: number; owner: object; nowMs: number }) {
    this.id = options.id;
    this.owner = options.owner;
    this.lastUsedMs = options.nowMs;
  }

  get size(): number {
    return this.#size;
  }

  /** Takes in the new and changed partitions, and leaves out the forgotten. */
  update(request: Pick<FetchRequest, "partitions" | "forgotten">): void {
    for (const entry of request.forgotten) {
      this.#forget(entry);
    }
    for (const entry of request.partitions) {
      const known = this.#byName.get(entry);
      if (known === undefined) {
        this.#add(entry);
      } else {
        known.request = entry;
        this.idle.makeDue(known);
      }
    }
  }

  #add(request: FetchPartition): void {
    const added = { request, highWatermark: -1, logStartOffset: -1, turn: this.#nextTurn++ };
    this.#byName.set(request, added);
    this.#size++;
    this.idle.makeDue(added);
  }

  #forget(name: PartitionName): void {
    const known = this.#byName.get(name);
    if (known !== undefined) {
      this.#byName.delete(name);
      this.#size--;
      this.idle.forget(known);
    }
  }

  /** All partitions of the session, in reading order. */
  wanted(): FetchPartition[] {
    return inReadingOrder(this.#byName.values());
  }

  /** The partitions that are not idle, in reading order. */
  due(nowMs: number): FetchPartition[] {
    return inReadingOrder(this.idle.due(nowMs));
  }

  /** Returns the offsets that the reader has, if they say that it has read everything. */
  offsetsAtEnd(entry: FetchPartition): Readonly<SessionPartition> | undefined {
    const known = this.#byName.get(entry);
    return known?.highWatermark === entry.fetchOffset ? known : undefined;
  }

  /** The part of a response that is news: records, an error, a divergence, or moved offsets. */
  changed(answers: readonly FetchedPartition[]): FetchedPartition[] {
    return answers.filter((answer) => {
      const known = this.#byName.get(answer);
      if (known === undefined) {
        return true;
      }
      const isRefused = answer.errorCode !== 0 || answer.divergingEpoch >= 0;
      const isNews =
        answer.recordsLength > 0 ||
        isRefused ||
        answer.highWatermark !== known.highWatermark ||
        answer.logStartOffset !== known.logStartOffset;
      known.highWatermark = answer.highWatermark;
      known.logStartOffset = answer.logStartOffset;
      if (isRefused) {
        // The first response without the error is news, whatever its content.
        known.highWatermark = -1;
      }
      if (answer.recordsLength > 0) {
        known.turn = this.#nextTurn++;
      }
      return isNews;
    });
  }
}

export type SessionOutcome =
  /** `session` undefined: answer in full, and nothing is remembered. */
  | { readonly ok: true; readonly session: FetchSession | undefined; readonly isNew: boolean }
  | { readonly ok: false; readonly error: WireErrorName };

export interface FetchSessionLimits {
  readonly maxSessions: number;
  /** The limit for all sessions together; beyond it, fetches are served without a session. */
  readonly maxPartitions: number;
  /** A session unused for this long may be ended, to make room for others. */
  readonly evictionMs: number;
}

interface Room {
  readonly sessions: number;
  readonly partitions: number;
}

const NOTHING_MORE: Room = { sessions: 0, partitions: 0 };

export class FetchSessions {
  readonly #limits: FetchSessionLimits;
  /** In order of use, the longest unused first. */
  readonly #sessions = new YoungMap<number, FetchSession>();
  readonly #byOwner = new WeakMap<object, Set<FetchSession>>();
  /** The partitions of all sessions together. */
  #partitionCount = 0;

  constructor(limits: FetchSessionLimits) {
    this.#limits = limits;
  }

  get size(): number {
    return this.#sessions.size;
  }

  /**
   * Resolves a request against its session. `owner` is the connection: a session is its own and
   * ends with it. `newId` yields a random id, 1 to 2^31-1.
   */
  resolve(
    request: FetchRequest,
    call: { owner: object; nowMs: number; newId: () => number },
  ): SessionOutcome {
    const { sessionId, sessionEpoch } = request;
    const known = sessionId === 0 ? undefined : this.#sessions.get(sessionId);
    const session = known?.owner === call.owner ? known : undefined;
    if (sessionEpoch <= 0) {
      this.#end(session);
      return sessionEpoch === 0 ? this.#start(request, call) : full;
    }
    if (session === undefined) {
      return { ok: false, error: "FETCH_SESSION_ID_NOT_FOUND" };
    }
    if (sessionEpoch !== session.epoch) {
      return { ok: false, error: "INVALID_FETCH_SESSION_EPOCH" };
    }
    session.epoch = session.epoch === SESSION_EPOCH_MAX ? 1 : session.epoch + 1;
    session.lastUsedMs = call.nowMs;
    this.#sessions.delete(session.id);
    this.#sessions.set(session.id, session);
    this.#update(session, request);
    if (session.size > SESSION_PARTITIONS_MAX) {
      this.#end(session);
      return { ok: false, error: "INVALID_REQUEST" };
    }
    if (request.partitions.length > 0 && !this.#makeRoom(NOTHING_MORE, call.nowMs)) {
      // The reader begins again, and is answered without a session.
      this.#end(session);
      return { ok: false, error: "FETCH_SESSION_ID_NOT_FOUND" };
    }
    return { ok: true, session, isNew: false };
  }

  /** A connection closed: its sessions go with it. */
  endAllOf(owner: object): void {
    for (const session of this.#byOwner.get(owner) ?? []) {
      this.#end(session);
    }
  }

  #start(
    request: FetchRequest,
    call: { owner: object; nowMs: number; newId: () => number },
  ): SessionOutcome {
    if (!this.#makeRoom({ sessions: 1, partitions: request.partitions.length }, call.nowMs)) {
      return full;
    }
    let id = call.newId();
    while (this.#sessions.has(id)) {
      id = call.newId();
    }
    const session = new FetchSession({ id, owner: call.owner, nowMs: call.nowMs });
    this.#update(session, request);
    this.#sessions.set(id, session);
    this.#byOwner.getOrInsertComputed(call.owner, () => new Set()).add(session);
    return { ok: true, session, isNew: true };
  }

  #update(session: FetchSession, request: FetchRequest): void {
    const sizeBefore = session.size;
    session.update(request);
    this.#partitionCount += session.size - sizeBefore;
  }

  /**
   * Ends sessions that were not used for long, until both limits leave this much room. Returns
   * whether they do. A consumer that closes leaves its session behind if its client stays connected.
   */
  #makeRoom(room: Room, nowMs: number): boolean {
    const { evictionMs, maxPartitions, maxSessions } = this.#limits;
    while (
      this.#sessions.size + room.sessions > maxSessions ||
      this.#partitionCount + room.partitions > maxPartitions
    ) {
      const [oldest] = this.#sessions.values();
      if (oldest === undefined || nowMs - oldest.lastUsedMs < evictionMs) {
        return false;
      }
      this.#end(oldest);
    }
    return true;
  }

  #end(session: FetchSession | undefined): void {
    if (session !== undefined) {
      this.#sessions.delete(session.id);
      this.#byOwner.get(session.owner)?.delete(session);
      this.#partitionCount -= session.size;
      session.idle.clear();
      session.supersede?.();
    }
  }
}

const full: SessionOutcome = { ok: true, session: undefined, isNew: false };
