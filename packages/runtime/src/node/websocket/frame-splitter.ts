// Takes the messages that Millrace sends (one binary frame each, masked by clients) out of the
// bytes of a socket, each into memory of its own, or of a pool that gets it back. Pings and pongs
// are handed on, for a complete WebSocket implementation to answer; and from the first other frame
// on (fragments, text, close, anything that breaks a rule) all bytes are, because what follows
// depends on what it makes of that frame. Pure.

import { MessageAssembly, type MessageAssemblyOptions } from "../sockets/message-assembly.js";
import { payloadLength } from "./frame-header.js";

const BINARY_MESSAGE = 0x82;
const PING = 0x89;
const PONG = 0x8a;
const MASKED = 0x80;
const CONTROL_BYTES_MAX = 125;
const MASK_BYTES = 4;
const MAX_HEADER_BYTES = 14;

export interface FrameSplitterOptions extends MessageAssemblyOptions {
  /** Payload bytes allowed per message. From a frame that announces more on, all is handed on. */
  readonly maxFrameBytes: number;
  /**
   * Whether frames carry masks: those of a client do, those of a server must not (RFC 6455, section
   * 5.1). Default true.
   */
  readonly isMasked?: boolean;
  /** Bytes that belong to no such message, valid during the call. */
  readonly onOther: (bytes: Uint8Array) => void;
}

export class FrameSplitter {
  maxFrameBytes: number;
  readonly #options: FrameSplitterOptions;
  readonly #header = new Uint8Array(MAX_HEADER_BYTES);
  readonly #isMasked: boolean;
  #headerBytes = 0;
  /** The remaining bytes of the frame that is passed on. */
  #otherLeft = 0;
  readonly #assembly: MessageAssembly;
  readonly #mask = new Uint8Array(MASK_BYTES);

  constructor(options: FrameSplitterOptions) {
    this.#options = options;
    this.#isMasked = options.isMasked ?? true;
    this.maxFrameBytes = options.maxFrameBytes;
    this.#assembly = new MessageAssembly({
      ...options,
      onMessage: (message, release) => {
        unmask(message, this.#mask);
        options.onMessage(message, release);
      },
    });
  }

  /** Takes the next bytes of the socket; keeps no view of them. */
  push(bytes: Uint8Array): void {
    let at = 0;
    while (at < bytes.length) {
      if (this.#assembly.isUnfinished) {
        at += this.#assembly.fill(bytes.subarray(at));
      } else if (this.#otherLeft > 0) {
        const count = Math.min(this.#otherLeft, bytes.length - at);
        this.#otherLeft -= count;
        this.#options.onOther(bytes.subarray(at, at + count));
        at += count;
      } else {
        this.#header[this.#headerBytes++] = bytes[at++] ?? 0;
        if (this.#headerBytes >= 2 && this.#headerBytes === this.#headerLength()) {
          this.#startFrame(bytes.length - at);
        }
      }
    }
  }

  /** Lets go of an unfinished message. Nothing may be pushed afterwards. */
  drop(): void {
    this.#assembly.drop();
  }

  #headerLength(): number {
    const second = this.#header[1] ?? 0;
    const length = second & 127;
    const lengthBytes = length < 126 ? 0 : length === 126 ? 2 : 8;
    return 2 + lengthBytes + (second & MASKED ? MASK_BYTES : 0);
  }

  /** `atHand`: bytes that follow the header right away. */
  #startFrame(atHand: number): void {
    const first = this.#header[0] ?? 0;
    const isMasked = ((this.#header[1] ?? 0) & MASKED) !== 0;
    const isRight = isMasked === this.#isMasked;
    const payloadBytes = payloadLength(this.#header);
    const headerBytes = this.#headerBytes;
    this.#headerBytes = 0;
    if (first !== BINARY_MESSAGE || !isRight || payloadBytes > this.maxFrameBytes) {
      const isBeat = (first === PING || first === PONG) && payloadBytes <= CONTROL_BYTES_MAX;
      this.#otherLeft = isBeat && isRight ? payloadBytes : Number.POSITIVE_INFINITY;
      this.#options.onOther(this.#header.subarray(0, headerBytes));
      return;
    }
    if (isMasked) {
      this.#mask.set(this.#header.subarray(headerBytes - MASK_BYTES, headerBytes));
    }
    this.#assembly.begin(payloadBytes, atHand);
  }
}

/** RFC 6455, section 5.3. Clients of ours on Node use the key 0, which changes nothing. */
function unmask(bytes: Uint8Array, [a = 0, b = 0, c = 0, d = 0]: Uint8Array): void {
  if ((a | b | c | d) === 0) {
    return;
  }
  const mask = [a, b, c, d];
  for (let at = 0; at < bytes.length; at++) {
    bytes[at] = (bytes[at] ?? 0) ^ (mask[at & 3] ?? 0);
  }
}
