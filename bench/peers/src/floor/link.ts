// The floor's wire: numbered messages on a bare TCP socket.

import { once } from "node:events";
import { connect, type Socket } from "node:net";

/** The body's length, the kind and the message's number, as three `uint32`. */
const HEADER_BYTES = 12;

export const kinds = { produce: 0, copy: 1, stored: 2, subscribe: 3, records: 4 } as const;
export type Kind = (typeof kinds)[keyof typeof kinds];

export interface Message {
  readonly kind: Kind;
  readonly number: number;
  readonly body: readonly Uint8Array[];
}

export class Link {
  readonly #socket: Socket;
  readonly #onMessage: (message: Message) => void;
  #unread: Buffer[] = [];
  #unreadBytes = 0;
  /** The size of the next message, or of a header while that size is unknown. */
  #wantedBytes = HEADER_BYTES;

  constructor(socket: Socket, onMessage: (message: Message) => void) {
    this.#socket = socket.setNoDelay(true);
    this.#onMessage = onMessage;
    socket.on("data", (chunk: Buffer) => this.#receive(chunk));
    // The harness ends the processes in any order.
    socket.on("error", () => socket.destroy());
  }

  /** @param address `host:port`; a refused connection is tried again, because brokers start together */
  static async dial(address: string, onMessage: (message: Message) => void): Promise<Link> {
    const { hostname, port } = new URL(`tcp://${address}`);
    for (;;) {
      const socket = connect(Number(port), hostname);
      try {
        await once(socket, "connect");
        return new Link(socket, onMessage);
      } catch {
        await new Promise((resolve) => setTimeout(resolve, 50));
      }
    }
  }

  /** The messages of one callback leave in one system call. */
  send({ body, kind, number }: Message): void {
    const socket = this.#socket;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    const header = Buffer.allocUnsafe(HEADER_BYTES);
    header.writeUInt32BE(sizeOf(body), 0);
    header.writeUInt32BE(kind, 4);
    header.writeUInt32BE(number, 8);
    for (const chunk of [header, ...body]) {
      socket.write(chunk);
    }
  }

  #receive(chunk: Buffer): void {
    this.#unread.push(chunk);
    this.#unreadBytes += chunk.length;
    if (this.#unreadBytes < this.#wantedBytes) {
      return;
    }
    let bytes = this.#unread.length === 1 ? chunk : Buffer.concat(this.#unread);
    for (;;) {
      this.#wantedBytes = HEADER_BYTES + (bytes.length < HEADER_BYTES ? 0 : bytes.readUInt32BE(0));
      if (bytes.length < this.#wantedBytes) {
        break;
      }
      this.#onMessage({
        kind: bytes.readUInt32BE(4) as Kind,
        number: bytes.readUInt32BE(8),
        body: [bytes.subarray(HEADER_BYTES, this.#wantedBytes)],
      });
      bytes = bytes.subarray(this.#wantedBytes);
    }
    this.#unread = bytes.length === 0 ? [] : [bytes];
    this.#unreadBytes = bytes.length;
  }
}

export const sizeOf = (chunks: readonly Uint8Array[]): number =>
  chunks.reduce((sum, { length }) => sum + length, 0);
