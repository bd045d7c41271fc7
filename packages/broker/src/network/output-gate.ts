// Keeps answers from piling up for a client that does not read: work that makes large answers runs
// one at a time and only while little is buffered, and a client that takes nothing for too long is
// given up. Looks at the connection's own count of buffered bytes; a timer stands in for drain
// events that never come.

import { encodePieces, PIECE_BYTES } from "@millrace/protocol";
import type { Clock, Connection, Timer } from "@millrace/runtime";
import { totalBytes } from "@millrace/runtime";
import type { ByteBudget } from "../requests/byte-budget.js";
import type { Reply } from "./reply.js";

/** Less than this in one socket is not counted: it may never say that it drained. */
const COUNTED_FROM_BYTES = 128 * 1024;
/** How often a full output is looked at. */
const CHECK_INTERVAL_MS = 50;
/** Works of one connection that may wait for their turn. */
const LINE_LENGTH_MAX = 4;
/**
 * With so much to take, a client that takes nothing is given up although there is room for more.
 */
const WATCHED_FROM_BYTES = 128 * 1024;
/** Receipts excuse no slower rate, so that false ones cannot hold memory for ever. */
const SLOWEST_BYTES_PER_MS = 1;

export interface OutputGateOptions {
  readonly clock: Clock;
  readonly connection: Pick<Connection, "bufferedBytes" | "send" | "isOpen">;
  /** The broker's, for all connections. */
  readonly budget: ByteBudget;
  readonly maxBytes: number;
  readonly timeoutMs: number;
  /** Hears of each response that is sent. */
  readonly onSent: (bytes: number) => void;
  /** There is room again. */
  readonly onRoom: () => void;
  /** The client took nothing for `timeoutMs`. */
  readonly onStalled: () => void;
}

export class OutputGate {
  /** Whether large responses leave in pieces. */
  sendsPieces = false;
  readonly #options: OutputGateOptions;
  #budget: ByteBudget;
  /** The bytes that the budget counts for this connection. */
  #countedBytes = 0;
  #sentBytes = 0;
  #takenBytes = 0;
  #takenAtMs = 0;
  #receiptAtMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #isClosed = false;
  /** Resolves the wait of the work whose turn it is. */
  readonly #waiting: (() => void)[] = [];
  /** Works that wait for their turn. */
  #lineLength = 0;
  /** The end of the last turn; undefined when no turn is running or waiting. */
  #turn: Promise<unknown> | undefined;

  constructor(options: OutputGateOptions) {
    this.#options = options;
    this.#budget = options.budget;
  }

  /** From now on another budget counts. */
  moveTo(budget: ByteBudget): void {
    this.#budget.count(-this.#countedBytes);
    budget.count(this.#countedBytes);
    this.#budget = budget;
  }

  get isFull(): boolean {
    return !this.#isClosed && this.#options.connection.bufferedBytes > this.#options.maxBytes;
  }

  /** Many works wait for their turn: what else comes had better wait as it is, undecoded. */
  get isCrowded(): boolean {
    return !this.#isClosed && this.#lineLength >= LINE_LENGTH_MAX;
  }

  /** The client reports that a response is still arriving. The socket shows only finished writes. */
  noteReceipt(): void {
    this.#receiptAtMs = this.#options.clock.monotonicMs();
  }

  get receiptAgeMs(): number {
    return this.#options.clock.monotonicMs() - this.#receiptAtMs;
  }

  /** Whether the broker has room for this response. */
  mayTake({ chunks, isBounded }: Pick<Reply, "chunks" | "isBounded">): boolean {
    return isBounded || !this.#budget.isTight || this.#budget.hasRoomFor(totalBytes(chunks));
  }

  /** `onLeft` as with `Connection.send`. */
  send(chunks: readonly Uint8Array[], onLeft?: () => void): void {
    if (this.#isClosed || !this.#options.connection.isOpen) {
      onLeft?.();
      return;
    }
    const bytes = totalBytes(chunks);
    this.#sentBytes += bytes;
    this.#options.onSent(bytes);
    if (this.sendsPieces && bytes > PIECE_BYTES) {
      this.#sendPieces(chunks, onLeft);
    } else {
      this.#options.connection.send(chunks, onLeft);
    }
    this.#count();
    if (this.#mustWatch) {
      this.#watch();
    }
  }

  #sendPieces(chunks: readonly Uint8Array[], onLeft: (() => void) | undefined): void {
    const pieces = encodePieces(chunks);
    // A small piece is copied, so it may report that it has left before the earlier ones do.
    let unsentCount = pieces.length;
    const onPieceLeft = (): void => {
      if (--unsentCount === 0) {
        onLeft?.();
      }
    };
    for (const piece of pieces) {
      this.#options.connection.send(piece, onPieceLeft);
    }
  }

  /**
   * Runs `work` after all earlier work, when there is room: at once, when nothing is in its way.
   */
  inTurn<T>(work: () => T | Promise<T>): T | Promise<T> {
    if (this.#turn === undefined && !this.#mustWait) {
      const result = work();
      return result instanceof Promise ? this.#holdTurn(result) : result;
    }
    return this.#holdTurn(this.#waitAndRun(this.#turn, work));
  }

  async #waitAndRun<T>(
    before: Promise<unknown> | undefined,
    work: () => T | Promise<T>,
  ): Promise<T> {
    this.#lineLength += 1;
    await before;
    while (this.#mustWait) {
      this.#watch();
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
    this.#lineLength -= 1;
    this.#options.onRoom();
    return work();
  }

  /** The turn lasts until `result` settles. */
  #holdTurn<T>(result: Promise<T>): Promise<T> {
    const end = (): void => {
      if (this.#turn === turn) {
        this.#turn = undefined;
      }
    };
    // The caller of this turn gets the error; the next turn must not.
    const turn = result.then(end, end);
    this.#turn = turn;
    return result;
  }

  /** To be called when the connection drained; looks whether there is room. */
  check(): void {
    this.#count();
    if (this.isFull) {
      return;
    }
    if (!this.#mustWatch) {
      this.#timer?.cancel();
      this.#timer = undefined;
    }
    for (const resolve of this.#waiting.splice(0)) {
      resolve();
    }
    if (!this.#isClosed) {
      this.#options.onRoom();
    }
  }

  /** Ends all waits, because the connection is gone. */
  close(): void {
    this.#isClosed = true;
    this.check();
  }

  /** Full, or with something still to be taken while the broker has no room for more. */
  get #mustWait(): boolean {
    return this.isFull || (this.#countedBytes > 0 && this.#budget.roomBytes === 0);
  }

  get #mustWatch(): boolean {
    const { connection, maxBytes } = this.#options;
    return !this.#isClosed && connection.bufferedBytes > Math.min(maxBytes, WATCHED_FROM_BYTES);
  }

  /** How long the buffered bytes may stay as they are. */
  get #stallTimeoutMs(): number {
    const { connection, timeoutMs } = this.#options;
    const isReceiving = this.receiptAgeMs < timeoutMs;
    return timeoutMs + (isReceiving ? connection.bufferedBytes / SLOWEST_BYTES_PER_MS : 0);
  }

  #count(): void {
    const bytes = this.#isClosed ? 0 : this.#options.connection.bufferedBytes;
    const counted = bytes > COUNTED_FROM_BYTES ? bytes : 0;
    if (counted !== this.#countedBytes) {
      this.#budget.count(counted - this.#countedBytes);
      this.#countedBytes = counted;
    }
  }

  #watch(): void {
    if (this.#timer !== undefined) {
      return;
    }
    this.#takenBytes = this.#sentBytes - this.#options.connection.bufferedBytes;
    this.#takenAtMs = this.#options.clock.monotonicMs();
    this.#schedule();
  }

  #schedule(): void {
    this.#timer = this.#options.clock.setTimer(CHECK_INTERVAL_MS, () => {
      this.#count();
      if (!this.#mustWait) {
        this.check();
      }
      if (!this.#mustWait && !this.#mustWatch) {
        return;
      }
      const nowMs = this.#options.clock.monotonicMs();
      const takenBytes = this.#sentBytes - this.#options.connection.bufferedBytes;
      if (takenBytes > this.#takenBytes) {
        this.#takenBytes = takenBytes;
        this.#takenAtMs = nowMs;
      } else if (nowMs - this.#takenAtMs >= this.#stallTimeoutMs) {
        this.#options.onStalled();
        return;
      }
      this.#schedule();
    });
  }
}
