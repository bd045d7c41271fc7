// The live reads of one client, and its long poll. A session keeps its waiting reads between requests,
// so the work for a record does not grow with the number of keys that the client follows.

import { MillraceError, type RequestOf } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import type { HandlerResponse } from "../../../handlers/base/handler.js";
import type { Call } from "../../../requests/operation.js";
import { KeySet } from "../log/key-records.js";
import { LiveRead, type LiveServices, type ReadOwner, Reports } from "./live-read.js";
import type { WatchedKeys } from "./watched-keys.js";

type Request = RequestOf<"fetchKeys">;

export class KeySession implements ReadOwner {
  readonly broker: LiveServices;
  /** The `sequence` of the next request. */
  sequence = 0;
  readonly #watchedKeys: WatchedKeys;
  readonly #reads = new Map<number, LiveRead>();
  /** The reads that need an `advance`, in the order of their turns. All others wait in a feed. */
  readonly #woken = new Set<LiveRead>();
  /** At its end, every read reports its position. */
  #timer: Timer | undefined;
  #poll: { isOver: boolean; resume: (() => void) | undefined } | undefined;
  #isClosed = false;

  constructor(broker: LiveServices, watchedKeys: WatchedKeys) {
    this.broker = broker;
    this.#watchedKeys = watchedKeys;
  }

  get isEmpty(): boolean {
    return this.#reads.size === 0;
  }

  onWoken(read: LiveRead): void {
    this.#woken.add(read);
    this.#poll?.resume?.();
  }

  /** Applies the request's changes. Nothing keeps its bytes afterwards. */
  update({ forgotten, isolationLevel, keys, maxWaitMs, reads }: Request): void {
    for (const id of forgotten) {
      this.#forget(this.#reads.get(id));
    }
    const copies = keys.map((key) => new Uint8Array(key));
    let all: KeySet | undefined;
    for (const wanted of reads) {
      const key = copies[Math.max(0, wanted.keyIndex)];
      if (key === undefined) {
        throw new MillraceError("INVALID_REQUEST", `read ${wanted.id} names no key of the request`);
      }
      all ??= wanted.keyIndex < 0 ? new KeySet(copies) : undefined;
      const own = all !== undefined && wanted.keyIndex < 0 ? all : new KeySet([key]);
      this.#add(new LiveRead(this, wanted, own, isolationLevel === 1));
    }
    this.#timer ??= this.broker.runtime.clock.setTimer(maxWaitMs, () => {
      this.#timer = undefined;
      this.#makeAllDue();
      this.endPoll();
    });
  }

  /** Resolves when a read has something to report, or the wait was ended. */
  async poll(
    call: Call,
    maxBytes: number,
    reportsAll: boolean,
  ): Promise<HandlerResponse<"fetchKeys">> {
    const { access, caller } = call;
    this.endPoll();
    const poll = { isOver: false, resume: undefined as (() => void) | undefined };
    this.#poll = poll;
    const reports = new Reports(access, maxBytes);
    const pass = (): Promise<void> => this.#advanceWoken(reports, call);
    const end = (): void => {
      poll.isOver = true;
      poll.resume?.();
    };
    caller.waits.add(end);
    try {
      await caller.inTurn(pass);
      while (reports.reads.length === 0 && !reports.isFull && !poll.isOver && !this.isEmpty) {
        if (this.#woken.size === 0) {
          await new Promise<void>((resolve) => {
            poll.resume = resolve;
          });
        }
        access.refresh();
        call.startedAtMs = this.broker.runtime.clock.monotonicMs();
        await caller.inTurn(pass);
      }
      if (reportsAll) {
        this.#makeAllDue();
        await this.#advanceWoken(reports, call, true);
      }
    } finally {
      caller.waits.delete(end);
    }
    call.scannedBytes = reports.scannedBytes;
    return { body: { reads: reports.reads }, records: reports.records };
  }

  endPoll(): void {
    if (this.#poll !== undefined) {
      this.#poll.isOver = true;
      this.#poll.resume?.();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const read of this.#reads.values()) {
      this.#forget(read);
    }
    this.endPoll();
  }

  /** @param isLast even a full response gets the position of each read */
  async #advanceWoken(reports: Reports, { caller }: Call, isLast = false): Promise<void> {
    const steps = this.#woken.size > 1 ? caller.steps() : undefined;
    for (const read of this.#woken) {
      if (reports.isFull && !isLast) {
        return;
      }
      this.#woken.delete(read);
      const hasReported = await read.advance(reports);
      if (hasReported || this.#isClosed || this.#reads.get(read.wanted.id) !== read) {
        this.#forget(read);
      }
      await steps?.next();
    }
  }

  #makeAllDue(): void {
    for (const read of this.#reads.values()) {
      read.isDue = true;
      if (read.stopWaiting()) {
        this.#woken.add(read);
      }
    }
  }

  #add(read: LiveRead): void {
    this.#forget(this.#reads.get(read.wanted.id));
    this.#reads.set(read.wanted.id, read);
    this.#woken.add(read);
    this.#watchedKeys.add(read.keys);
  }

  #forget(read: LiveRead | undefined): void {
    if (read === undefined) {
      return;
    }
    read.stopWaiting();
    this.#woken.delete(read);
    if (this.#reads.get(read.wanted.id) === read) {
      this.#reads.delete(read.wanted.id);
      this.#watchedKeys.remove(read.keys);
    }
  }
}
