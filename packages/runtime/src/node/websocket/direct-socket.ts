// An accepted WebSocket's socket that is read without Node's streams: messages are copied out of
// the buffer of all sockets into memory of their own. Reading into the messages themselves would
// save that copy, but Node keeps the last buffer of a socket alive for as long as the socket, an
// unfinished message included.

import type { Socket } from "node:net";
import type { Duplex } from "node:stream";
import type { BufferPool } from "../../pools/buffer-pool.js";
import { messageMemory } from "../sockets/bytes.js";
import { ownSocket } from "../sockets/own-socket.js";
import { FrameSplitter } from "./frame-splitter.js";

export interface DirectSocketEvents {
  /** All bytes of the socket, before they are looked at. */
  readonly onBytes: (bytes: Uint8Array) => void;
  /** `release` as in `ConnectionEvents.onMessage`. */
  readonly onMessage: (message: Uint8Array, release: (() => void) | undefined) => void;
}

export interface DirectSocketOptions {
  readonly maxFrameBytes: number;
  readonly scratch: Uint8Array;
  /** Memory for large messages; without it each gets its own. */
  readonly pool?: BufferPool | undefined;
}

export class DirectSocket {
  /** Emits `data` for those bytes alone that are no message of ours. */
  readonly socket: Socket;
  readonly #splitter: FrameSplitter;
  #events: DirectSocketEvents | undefined;

  private constructor(socket: Socket, { maxFrameBytes, pool }: DirectSocketOptions) {
    this.socket = socket;
    this.#splitter = new FrameSplitter({
      maxFrameBytes,
      allocate: messageMemory,
      pool,
      onMessage: (message, release) => this.#events?.onMessage(message, release),
      // The listener may keep the bytes.
      onOther: (bytes) => this.socket.emit("data", Buffer.from(bytes)),
    });
    socket.once("close", () => this.drop());
  }

  /** As `ownSocket`: undefined, and `accepted` as it was, where that is not possible. */
  static takeOver(accepted: Duplex, options: DirectSocketOptions): DirectSocket | undefined {
    let direct: DirectSocket | undefined;
    const onRead = (bytes: Uint8Array): void => {
      if (direct !== undefined) {
        direct.#push(bytes);
      }
    };
    const socket = ownSocket(accepted, { scratch: options.scratch, onRead });
    direct = socket === undefined ? undefined : new DirectSocket(socket, options);
    return direct;
  }

  set maxFrameBytes(bytes: number) {
    this.#splitter.maxFrameBytes = bytes;
  }

  /** Starts delivering; `head` came before. */
  start(events: DirectSocketEvents, head: Uint8Array): void {
    this.#events = events;
    if (head.length > 0) {
      this.#push(head);
    }
  }

  /** Lets go of an unfinished message. */
  drop(): void {
    this.#splitter.drop();
  }

  #push(bytes: Uint8Array): void {
    this.#events?.onBytes(bytes);
    if (!this.socket.destroyed) {
      this.#splitter.push(bytes);
    }
  }
}
