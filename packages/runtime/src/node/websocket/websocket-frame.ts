// Writing one binary WebSocket message (RFC 6455, section 5.2) as one frame straight from its
// chunks. ws would make one frame per chunk, which the receiver joins with another copy. Between
// ws's own frames (ping, pong, close) this is safe: without compression ws writes every frame whole
// and at once.
//
//    0                   1                   2                   3
//    0 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0 1 2 3 4 5 6 7 8 9 0 1
//   +-+-+-+-+-------+-+-------------+-------------------------------+
//   |F|R|R|R| opcode|M| Payload len |  Extended length (16 or 64)   |
//   +-+-+-+-+-------+-+-------------+-------------------------------+
//   | Masking key, when M is set (dialer to listener) | payload ... |

import type { Writable } from "node:stream";
import { totalBytes } from "../../chunks.js";
import { nextTick } from "../real-time.js";

const FINAL_BINARY = 0x82;
const MASKED = 0x80;
/** Messages up to this size are copied into one buffer. */
export const JOIN_BYTES = 4_096;
/** From this size on, joining further writes saves next to nothing. */
const LARGE_BYTES = 256 * 1024;

/** The part of a socket that a message needs. */
export interface FrameSink {
  /**
   * `onDone`: the bytes and all before them were written, or never will be (the socket is
   * destroyed).
   */
  write(bytes: Uint8Array, onDone?: () => void): boolean;
}

export const headerBytes = (payloadBytes: number, masked: boolean): number => {
  const lengthBytes = payloadBytes < 126 ? 0 : payloadBytes < 65_536 ? 2 : 8;
  return 2 + lengthBytes + (masked ? 4 : 0);
};

/**
 * Writes the header at the start of `target`. A masked frame gets the key 0, which leaves the
 * payload as it is.
 */
function writeHeader(target: Buffer, payloadBytes: number, masked: boolean): void {
  const mask = masked ? MASKED : 0;
  target[0] = FINAL_BINARY;
  if (payloadBytes < 126) {
    target[1] = mask | payloadBytes;
  } else if (payloadBytes < 65_536) {
    target[1] = mask | 126;
    target.writeUInt16BE(payloadBytes, 2);
  } else {
    target[1] = mask | 127;
    target.writeUInt32BE(Math.floor(payloadBytes / 2 ** 32), 2);
    target.writeUInt32BE(payloadBytes >>> 0, 6);
  }
  if (masked) {
    target.writeUInt32BE(0, headerBytes(payloadBytes, masked) - 4);
  }
}

type Corkable = Pick<Writable, "cork" | "uncork" | "writableCorked">;

let corked: Corkable[] | undefined;

function uncorkAll(): void {
  const sockets = corked ?? [];
  corked = undefined;
  for (let index = 0; index < sockets.length; index++) {
    sockets[index]?.uncork();
  }
}

/** Joins the writes of one event loop turn into one system call. */
export function joinWritesOfTurn(socket: Corkable): void {
  if (socket.writableCorked === 0) {
    socket.cork();
    if (corked === undefined) {
      corked = [socket];
      nextTick(uncorkAll);
    } else {
      corked.push(socket);
    }
  }
}

/**
 * Sends the joined writes at once when they are large, so that the peer can begin while this
 * process prepares the next message.
 */
export function sendIfLarge(socket: Corkable & Pick<Writable, "writableLength">): void {
  if (socket.writableLength >= LARGE_BYTES) {
    socket.uncork();
    socket.cork();
  }
}

export interface WriteMessageOptions {
  /** True at the dialing end. */
  readonly masked: boolean;
  /** The chunks are not looked at any more. */
  readonly onLeft?: (() => void) | undefined;
}

/**
 * Writes the chunks as one message: small ones joined, large ones as they are, behind the header.
 */
export function writeMessage(
  sink: FrameSink,
  chunks: readonly Uint8Array[],
  { masked, onLeft }: WriteMessageOptions,
): void {
  const payloadBytes = totalBytes(chunks);
  const payloadAt = headerBytes(payloadBytes, masked);
  const frame = frameMemory(payloadAt, payloadBytes);
  writeHeader(frame, payloadBytes, masked);
  writeFramed(sink, { frame, payloadAt, chunks, onLeft });
}

/**
 * Memory for a header, and for the payload behind it when that is small: one short write costs less
 * than a vector.
 */
export const frameMemory = (headBytes: number, payloadBytes: number): Buffer =>
  Buffer.allocUnsafe(headBytes + (payloadBytes <= JOIN_BYTES ? payloadBytes : 0));

export interface Framed {
  /** As `frameMemory` gives it. Begins with the header. */
  readonly frame: Uint8Array;
  /** How long the header is. */
  readonly payloadAt: number;
  readonly chunks: readonly Uint8Array[];
  /** The chunks are not looked at any more. */
  readonly onLeft?: (() => void) | undefined;
}

/** Writes a header and chunks: joined when there is room for them, else as they are. */
export function writeFramed(sink: FrameSink, { frame, payloadAt, chunks, onLeft }: Framed): void {
  if (frame.length > payloadAt || totalBytes(chunks) === 0) {
    let position = payloadAt;
    for (let index = 0; index < chunks.length; index++) {
      const chunk = chunks[index] as Uint8Array;
      frame.set(chunk, position);
      position += chunk.length;
    }
    onLeft?.();
    sink.write(frame);
    return;
  }
  const last = chunks.findLastIndex((chunk) => chunk.length > 0);
  sink.write(frame);
  for (let index = 0; index < last; index++) {
    const chunk = chunks[index] as Uint8Array;
    if (chunk.length > 0) {
      sink.write(chunk);
    }
  }
  sink.write(chunks[last] as Uint8Array, onLeft);
}
