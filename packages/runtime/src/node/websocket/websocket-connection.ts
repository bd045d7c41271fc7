// One open WebSocket as a Connection: ws receives and does the handshakes of opening and closing;
// messages are written to the socket directly. Used by both ends.

import type { Socket } from "node:net";
import type { WebSocket } from "ws";
import { closeReasonText } from "../../close-reason.js";
import type { ConnectionSecurity } from "../../connection-security.js";
import { toError } from "../../errors.js";
import type { CloseReason, Connection, ConnectionEvents } from "../../network.js";
import { toUint8Array } from "../sockets/bytes.js";
import { resetSocket } from "../sockets/reset-socket.js";
import { addressOf } from "../sockets/socket-address.js";
import { securityOf } from "../tls/tls-security.js";
import { joinWritesOfTurn, sendIfLarge, writeMessage } from "./websocket-frame.js";

const UNSUPPORTED_DATA = 1_003;

export interface WebSocketConnectionOptions {
  readonly webSocket: WebSocket;
  /** The socket under it. */
  readonly socket: Socket;
  /** True at the dialing end (RFC 6455 has clients mask). */
  readonly masked: boolean;
}

interface Received {
  readonly message: Uint8Array;
  readonly release: (() => void) | undefined;
}

const reportPartial = (events: ConnectionEvents): void => events.onPartial?.();

export class WebSocketConnection implements Connection {
  readonly remoteAddress: string;
  readonly security: ConnectionSecurity | undefined;
  readonly reportsPartials = true;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #masked: boolean;
  #events: ConnectionEvents | undefined;
  #error: Error | undefined;
  #isOpen = true;
  #isClosed = false;
  #isPaused = false;
  #isHeldBack = false;
  /**
   * Messages that came with the bytes of the one during which reading was paused: one socket read,
   * or less.
   */
  #held: Received[] = [];

  constructor(options: WebSocketConnectionOptions) {
    this.#webSocket = options.webSocket;
    this.#socket = options.socket;
    this.#masked = options.masked;
    this.remoteAddress = addressOf(options.socket);
    this.security = securityOf(options.socket);
  }

  /** Starts delivering to `events`. Called once, before any message can arrive. */
  attach(events: ConnectionEvents): void {
    this.#events = events;
    this.#webSocket.on("message", (data, isBinary) => this.#onMessage(data, isBinary));
    this.#webSocket.on("error", (error) => {
      this.#error ??= error;
      this.#isOpen = false;
    });
    this.#webSocket.on("close", (code, reason) => this.#onClose(code, reason.toString("utf8")));
    this.#socket.on("drain", () => this.#deliver(() => events.onDrain?.()));
  }

  get isOpen(): boolean {
    return this.#isOpen && this.#webSocket.readyState === this.#webSocket.OPEN;
  }

  get bufferedBytes(): number {
    return this.#isClosed ? 0 : this.#socket.writableLength;
  }

  send(chunks: readonly Uint8Array[], onLeft?: () => void): void {
    if (!this.isOpen) {
      onLeft?.();
      return;
    }
    joinWritesOfTurn(this.#socket);
    writeMessage(this.#socket, chunks, { masked: this.#masked, onLeft });
    sendIfLarge(this.#socket);
  }

  pauseReading(): void {
    this.#isPaused = true;
    this.#webSocket.pause();
  }

  resumeReading(): void {
    if (!this.#isPaused) {
      return;
    }
    this.#isPaused = false;
    this.#deliverHeld();
    if (!this.#isPaused && !this.#isHeldBack) {
      this.#webSocket.resume();
    }
  }

  /**
   * Stops reading from the socket, or reads on; unlike a pause it keeps no whole message from being
   * delivered.
   */
  protected holdBack(isHeldBack: boolean): void {
    this.#isHeldBack = isHeldBack;
    if (isHeldBack) {
      this.#webSocket.pause();
    } else if (!this.#isPaused) {
      this.#webSocket.resume();
    }
  }

  close(code = 1_000, reason = ""): void {
    if (this.isOpen) {
      this.#isOpen = false;
      this.#webSocket.close(code, closeReasonText(reason));
      // The peer's close frame must be read, or closing takes until the timeout.
      this.#webSocket.resume();
    }
  }

  reset(): void {
    resetSocket(this.#socket);
  }

  terminate(): void {
    this.#isOpen = false;
    this.#dropHeld();
    this.#webSocket.terminate();
  }

  /** Cuts the connection and puts the cause in the close reason's `error`. */
  fail(error: Error): void {
    this.#error ??= error;
    this.terminate();
  }

  #onMessage(data: Parameters<typeof toUint8Array>[0], isBinary: boolean): void {
    if (isBinary) {
      this.receive(toUint8Array(data));
    } else {
      this.close(UNSUPPORTED_DATA, "messages are binary");
    }
  }

  /** A binary message came. `release` as in `ConnectionEvents.onMessage`. */
  protected receive(message: Uint8Array, release?: () => void): void {
    if (this.#isPaused && this.#isOpen) {
      this.#held.push({ message, release });
    } else if (this.#isOpen) {
      this.#deliverMessage(message, release);
    } else {
      release?.();
    }
  }

  /** More bytes of an unfinished message came. */
  protected receivePartial(): void {
    if (this.#isOpen) {
      this.#deliver(reportPartial);
    }
  }

  #dropHeld(): void {
    for (const { release } of this.#held.splice(0)) {
      release?.();
    }
  }

  #deliverHeld(): void {
    let delivered = 0;
    const held = this.#held;
    this.#held = [];
    while (delivered < held.length && !this.#isPaused && this.#isOpen) {
      const { message, release } = held[delivered++] as Received;
      this.#deliverMessage(message, release);
    }
    this.#held = held.slice(delivered);
    if (!this.#isOpen) {
      this.#dropHeld();
    }
  }

  #onClose(code: number, reason: string): void {
    if (this.#isClosed) {
      return;
    }
    // The peer sent them before it closed, and nothing follows: they are not kept back for a pause.
    this.#isPaused = false;
    this.#deliverHeld();
    this.#isOpen = false;
    this.#isClosed = true;
    const error = this.#error;
    const closeReason: CloseReason =
      error === undefined ? { code, reason } : { code, reason, error };
    this.#deliver((events) => events.onClose(closeReason));
  }

  #deliverMessage(message: Uint8Array, release: (() => void) | undefined): void {
    try {
      this.#events?.onMessage(message, release);
    } catch (error) {
      this.fail(toError(error));
    }
  }

  /** A handler that throws costs its own connection and nothing else. */
  #deliver(call: (events: ConnectionEvents) => unknown): void {
    if (this.#events === undefined) {
      return;
    }
    try {
      call(this.#events);
    } catch (error) {
      this.fail(toError(error));
    }
  }
}
