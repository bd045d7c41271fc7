// Follows the frame boundaries in the bytes of a socket, before ws sees them: how much of an
// unfinished message has arrived, and whether a message announces more than it may have. Pure;
// keeps no payload.

import { FrameHeader } from "./frame-header.js";

/** The overhead of one piece of an unfinished message in ws's list. */
const PIECE_OVERHEAD_BYTES = 128;

export class FrameMeter {
  /** Payload bytes allowed per message. */
  maxFrameBytes: number;
  /** The approximate memory of the unfinished message; 0 between messages. */
  partialBytes = 0;
  /**
   * Bytes of data frames so far, over the connection's life: progress, as control frames are not.
   */
  dataBytes = 0;
  /** Messages that ended so far. */
  messageCount = 0;
  /** A message announced more than `maxFrameBytes`. Final. */
  isTooLarge = false;

  readonly #header = new FrameHeader();
  #payloadLeft = 0;
  #announcedBytes = 0;
  #isControl = false;
  #isFinal = false;
  #isInMessage = false;

  constructor(maxFrameBytes: number) {
    this.maxFrameBytes = maxFrameBytes;
  }

  /**
   * The length that the unfinished message has announced: its whole length, unless it is
   * fragmented.
   */
  get announcedBytes(): number {
    return this.#announcedBytes;
  }

  /** Takes the next bytes of the socket. Returns whether they advance a message and end none. */
  push(chunk: Uint8Array): boolean {
    const dataBytesBefore = this.dataBytes;
    let position = 0;
    let messageStart = 0;
    const before = this.messageCount;
    while (position < chunk.length && !this.isTooLarge) {
      if (this.#payloadLeft > 0) {
        const count = Math.min(this.#payloadLeft, chunk.length - position);
        this.#payloadLeft -= count;
        position += count;
        this.dataBytes += this.#isControl ? 0 : count;
      } else {
        position = this.#header.read(chunk, position);
        if (!this.#header.isWhole) {
          continue;
        }
        this.#startFrame();
      }
      if (this.#payloadLeft === 0) {
        messageStart = this.#endFrame() ? position : messageStart;
      }
    }
    const isUnfinished = this.#isInMessage || this.#header.sizeBytes > 0;
    const kept = this.messageCount === before ? this.partialBytes : 0;
    this.partialBytes = isUnfinished
      ? kept + chunk.length - messageStart + PIECE_OVERHEAD_BYTES
      : 0;
    return this.dataBytes > dataBytesBefore && this.messageCount === before;
  }

  #startFrame(): void {
    const { kind, payloadBytes, sizeBytes } = this.#header;
    this.#isFinal = (kind & 128) !== 0;
    this.#isControl = (kind & 8) !== 0;
    this.#payloadLeft = payloadBytes;
    if (!this.#isControl) {
      this.#isInMessage = true;
      this.dataBytes += sizeBytes;
      this.#announcedBytes += this.#payloadLeft;
      this.isTooLarge = this.#announcedBytes > this.maxFrameBytes;
    }
  }

  /** True when a message ended with this frame. */
  #endFrame(): boolean {
    this.#header.reset();
    if (this.#isControl) {
      // Between messages a control frame leaves nothing behind; within one its bytes are gone as
      // well, but counting them on costs little and keeps this simple.
      return !this.#isInMessage;
    }
    if (!this.#isFinal) {
      return false;
    }
    this.messageCount += 1;
    this.#isInMessage = false;
    this.#announcedBytes = 0;
    return true;
  }
}
