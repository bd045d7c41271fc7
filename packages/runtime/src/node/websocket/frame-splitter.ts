// Takes the messages that Millrace sends (one binary frame each, masked by clients) out of the
// bytes of a socket, each into memory of its own, or of a pool that gets it back. Pings and pongs
// are handed on, for a complete WebSocket implementation to answer; and from the first other frame
// on (fragments, text, close, anything that breaks a rule) all bytes are, because what follows
// depends on what it makes of that frame. Pure.

import { MessageAssembly, type MessageAssemblyOptions } from "../sockets/message-assembly.js";
import { FrameHeader } from "./frame-header.js";

const BINARY_MESSAGE = 0x82;
const PING = 0x89;
const PONG = 0x8a;
const CONTROL_BYTES_MAX = 125;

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
  readonly #header = new FrameHeader();
  readonly #isMasked: boolean;
  /** The remaining bytes of the frame that is passed on. */
  #otherLeft = 0;
  readonly #assembly: MessageAssembly;

  constructor(options: FrameSplitterOptions) {
    this.#options = options;
    this.#isMasked = options.isMasked ?? true;
    this.maxFrameBytes = options.maxFrameBytes;
    this.#assembly = new MessageAssembly({
      ...options,
      onMessage: (message, release) => {
        unmask(message, this.#header.mask);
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
        at = this.#header.read(bytes, at);
        if (this.#header.isWhole) {
          this.#startFrame(bytes.length - at);
        }
      }
    }
  }

  /** Lets go of an unfinished message. Nothing may be pushed afterwards. */
  drop(): void {
    this.#assembly.drop();
  }

  /** `atHand`: bytes that follow the header right away. */
  #startFrame(atHand: number): void {
    const { isMasked, kind, payloadBytes } = this.#header;
    const isRight = isMasked === this.#isMasked;
    this.#header.reset();
    if (kind !== BINARY_MESSAGE || !isRight || payloadBytes > this.maxFrameBytes) {
      const isBeat = (kind === PING || kind === PONG) && payloadBytes <= CONTROL_BYTES_MAX;
      this.#otherLeft = isBeat && isRight ? payloadBytes : Number.POSITIVE_INFINITY;
      this.#options.onOther(this.#header.toBytes());
      return;
    }
    this.#assembly.begin(payloadBytes, atHand);
  }
}

/** RFC 6455, section 5.3. Clients of ours on Node use the key 0, which changes nothing. */
function unmask(bytes: Uint8Array, key: number): void {
  if (key === 0) {
    return;
  }
  const mask = [key >>> 24, key >>> 16, key >>> 8, key & 255];
  for (let at = 0; at < bytes.length; at++) {
    bytes[at] = (bytes[at] ?? 0) ^ (mask[at & 3] ?? 0);
  }
}
