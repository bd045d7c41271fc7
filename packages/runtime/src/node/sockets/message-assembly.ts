// Puts a message together from the bytes of a socket, whose length was announced before: into
// memory of its own, or of a pool that gets it back. A mere claim takes little memory. Pure.

import type { BufferPool } from "../../pools/buffer-pool.js";

/** The least memory that is taken for a message whose bytes are yet to come. */
const FIRST_BYTES = 4_096;
const SURE_SHARE = 0.25;

export interface MessageAssemblyOptions {
  /**
   * While less than this share of a message has come, its memory doubles; then it is taken whole.
   * Default 0.25. With 0 a mere claim takes memory, up to the limit: for peers that one chose.
   */
  readonly sureShare?: number | undefined;
  /** Memory for a message; need not be cleared. */
  readonly allocate: (bytes: number) => Uint8Array;
  /**
   * For large messages instead. A free buffer of this pool is taken for a whole message at once,
   * because it costs no further memory.
   */
  readonly pool?: Pick<BufferPool, "keeps" | "take" | "takeFree"> | undefined;
  /**
   * A message is whole. With `release` its memory is the pool's: see `ConnectionEvents.onMessage`.
   */
  readonly onMessage: (message: Uint8Array, release: (() => void) | undefined) => void;
}

/** The memory into which a message is received. */
interface MessageMemory {
  readonly bytes: Uint8Array;
  /** Undefined when it is not used again. */
  readonly release: (() => void) | undefined;
}

export class MessageAssembly {
  readonly #options: MessageAssemblyOptions;
  /** The message that is being received, as far as memory was taken for it. */
  #message: MessageMemory | undefined;
  #messageBytes = 0;
  #filledBytes = 0;

  constructor(options: MessageAssemblyOptions) {
    this.#options = options;
  }

  /** Whether a message has begun and not ended. */
  get isUnfinished(): boolean {
    return this.#message !== undefined;
  }

  /** The received bytes of the unfinished message. */
  get filledBytes(): number {
    return this.#message === undefined ? 0 : this.#filledBytes;
  }

  /** All of the unfinished message. */
  get messageBytes(): number {
    return this.#message === undefined ? 0 : this.#messageBytes;
  }

  /** A message of this length begins; `atHand` bytes of it, or more, are there already. */
  begin(messageBytes: number, atHand: number): void {
    this.#messageBytes = messageBytes;
    this.#filledBytes = 0;
    this.#message =
      this.#options.pool?.takeFree(messageBytes) ?? this.#allocate(this.#memoryFor(atHand));
    if (messageBytes === 0) {
      this.#finish();
    }
  }

  /** Copies what belongs to the unfinished message. @returns how much that was */
  fill(bytes: Uint8Array): number {
    const message = this.#message?.bytes;
    if (message === undefined) {
      return 0;
    }
    const count = Math.min(bytes.length, message.length - this.#filledBytes);
    message.set(count === bytes.length ? bytes : bytes.subarray(0, count), this.#filledBytes);
    this.#filledBytes += count;
    if (this.#filledBytes === this.#messageBytes) {
      this.#finish();
    } else if (this.#filledBytes === message.length) {
      this.#message = this.#allocate(this.#memoryFor(this.#filledBytes));
      this.#message.bytes.set(message);
    }
    return count;
  }

  /** Lets go of an unfinished message. */
  drop(): void {
    this.#message?.release?.();
    this.#message = undefined;
  }

  /** Memory that grows on is not the pool's: it would be left with pieces of every size. */
  #allocate(bytes: number): MessageMemory {
    const { pool, allocate } = this.#options;
    const isPooled = bytes === this.#messageBytes && pool?.keeps(bytes) === true;
    return isPooled ? pool.take(bytes) : { bytes: allocate(bytes), release: undefined };
  }

  /** Returns the memory to allocate once `comeBytes` of the message have arrived. */
  #memoryFor(comeBytes: number): number {
    const totalBytes = this.#messageBytes;
    const isSure = comeBytes >= totalBytes * (this.#options.sureShare ?? SURE_SHARE);
    return isSure ? totalBytes : Math.min(totalBytes, Math.max(FIRST_BYTES, comeBytes * 2));
  }

  #finish(): void {
    const message = this.#message;
    this.#message = undefined;
    if (message !== undefined) {
      this.#options.onMessage(message.bytes, message.release);
    }
  }
}
