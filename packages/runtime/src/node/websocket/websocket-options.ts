// The options that both ends give to ws, and the few private fields of it that are used.

import type { WebSocket } from "ws";

/** Bytes may come in small pieces, but not one by one: each piece costs ws an object. */
const MAX_BUFFERED_CHUNKS = 64 * 1024;
/** Our own messages are one fragment each. */
const MAX_FRAGMENTS = 1_024;
/** How long the peer may take to answer a close frame. */
const CLOSE_TIMEOUT_MS = 5_000;

/** After this much silence the kernel probes whether the peer's machine is still there. */
export const KEEP_ALIVE_DELAY_MS = 30_000;

export const webSocketOptions = {
  perMessageDeflate: false,
  maxBufferedChunks: MAX_BUFFERED_CHUNKS,
  maxFragments: MAX_FRAGMENTS,
  closeTimeout: CLOSE_TIMEOUT_MS,
} as const;

/**
 * Changes ws's message limit on an open connection. ws takes it at the start only; the field is
 * private, so `checkWs` looks for it. FrameMeter counts against the same limit as a second line: a
 * message that ws let through is cut there.
 */
export function setReceiverLimit(webSocket: WebSocket, maxFrameBytes: number): void {
  const { _receiver: receiver } = webSocket as unknown as {
    _receiver?: { _maxPayload?: number } | null;
  };
  // Bun's own `ws` has null there.
  if (receiver) {
    // 0 would mean "no limit" to ws.
    receiver._maxPayload = Math.max(1, Math.floor(maxFrameBytes));
  }
}

/**
 * Lets go of what ws has gathered of an unfinished message. A socket that is destroyed stays
 * reachable, with all of that, until the event loop has finished its round, in which a thousand
 * others may deliver as much again. ws has no call for it.
 */
export function dropUnfinishedMessage(webSocket: WebSocket): void {
  const { _receiver: receiver } = webSocket as unknown as {
    _receiver?: { _buffers?: unknown; _bufferedBytes?: unknown; _fragments?: unknown } | null;
  };
  if (receiver) {
    receiver._buffers = [];
    receiver._bufferedBytes = 0;
    receiver._fragments = [];
  }
}
