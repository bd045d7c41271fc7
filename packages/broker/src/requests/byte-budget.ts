// How many bytes all connections together may hold: of requests without a response
// (`queued.max.request.bytes`), and of answers that clients have not taken
// (`queued.max.response.bytes`). Pure bookkeeping: what happens near the bound is decided by those
// who ask.

import { MillraceError } from "@millrace/protocol";

/** From this share of the bound on it is tight. */
const TIGHT_SHARE = 0.75;

/** Larger answers than this have to wait, while clients leave too many untaken. */
const SMALL_ANSWER_BYTES = 1024 * 1024;

/** For a client whose answer may not be sent now. */
export const noRoom = (): MillraceError =>
  new MillraceError(
    "THROTTLING_QUOTA_EXCEEDED",
    "unread responses leave no room for one of this size (queued.max.response.bytes); retry later, or request less",
  );

export class ByteBudget {
  readonly #maxBytes: number;
  readonly #tightBytes: number;
  #usedBytes = 0;
  /** To be told, once each, when there is room again. */
  readonly #waiting = new Set<() => void>();

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.#tightBytes = Math.floor(maxBytes * TIGHT_SHARE);
  }

  get usedBytes(): number {
    return this.#usedBytes;
  }

  get roomBytes(): number {
    return Math.max(0, this.#maxBytes - this.#usedBytes);
  }

  /** Nearly used up: who can wait had better do so, until `whenRoom` calls back. */
  get isTight(): boolean {
    return this.#usedBytes > this.#tightBytes;
  }

  /** Whether a response of this size may be sent. */
  hasRoomFor(answerBytes: number): boolean {
    return answerBytes <= SMALL_ANSWER_BYTES || !this.isTight;
  }

  /**
   * Before a large answer is made.
   * @throws MillraceError `THROTTLING_QUOTA_EXCEEDED` when it could not be sent
   */
  demandRoomFor(answerBytes: number): void {
    if (!this.hasRoomFor(answerBytes)) {
      throw noRoom();
    }
  }

  /**
   * These are held now, or (negative) no longer. Returns false beyond the bound; they count
   * nevertheless.
   */
  count(bytes: number): boolean {
    this.#usedBytes += bytes;
    if (bytes < 0 && this.#waiting.size > 0 && !this.isTight) {
      const callbacks = [...this.#waiting];
      this.#waiting.clear();
      for (const callback of callbacks) {
        callback();
      }
    }
    return this.#usedBytes <= this.#maxBytes;
  }

  /** Calls back once when it is no longer tight. Returns the function that withdraws. */
  whenRoom(callback: () => void): () => void {
    this.#waiting.add(callback);
    return () => this.#waiting.delete(callback);
  }
}

/** How much all connections of a kind may hold. */
export interface ConnectionBudgets {
  /** The budget of requests in flight. */
  readonly requests: ByteBudget;
  /** The budget of responses that clients have not read. */
  readonly responses: ByteBudget;
}
