// The dialing end of a connection: gets what a direct socket receives besides what ws hands out.

import type { Socket } from "node:net";
import type { WebSocket } from "ws";
import type { ConnectionEvents } from "../../network.js";
import type { DialedSocket } from "./dialed-socket.js";
import { FrameMeter } from "./frame-meter.js";
import { WebSocketConnection } from "./websocket-connection.js";

export interface DialedConnectionOptions {
  readonly webSocket: WebSocket;
  readonly socket: Socket;
  /** The owner of `socket`, if it splits messages itself. */
  readonly direct: DialedSocket | undefined;
}

export class DialedConnection extends WebSocketConnection {
  readonly #socket: Socket;
  readonly #direct: DialedSocket | undefined;

  constructor({ webSocket, socket, direct }: DialedConnectionOptions) {
    super({ webSocket, socket, masked: true });
    this.#socket = socket;
    this.#direct = direct;
  }

  override attach(events: ConnectionEvents): void {
    super.attach(events);
    // The splitter and ws enforce the limit on a message's size.
    const meter = new FrameMeter(Number.POSITIVE_INFINITY);
    const onBytes = (bytes: Uint8Array): void => {
      if (meter.push(bytes)) {
        this.receivePartial();
      }
    };
    if (this.#direct === undefined) {
      this.#socket.prependListener("data", onBytes);
      return;
    }
    this.#direct.start((message, release) => {
      // Not after the peer's close frame, which only ws has seen.
      if (this.isOpen) {
        this.receive(message, release);
      }
    }, onBytes);
  }
}
