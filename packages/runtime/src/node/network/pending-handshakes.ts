// Sockets that are no connections yet: they have said nothing, are in the middle of a handshake, or
// ask by plain HTTP. When they are too many, those that idle between two requests are closed first,
// and then the oldest of the others. So neither kind can block new clients.

import type { Socket } from "node:net";

export const PENDING_HANDSHAKES_MAX = 1_000;

/** Inside TLS it is another object, with the same peer. */
const peerOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;

export class PendingHandshakes {
  /** Both in the order of their last activity. */
  readonly #busy = new Map<string, Socket>();
  readonly #idle = new Map<string, Socket>();
  readonly #room: () => number;

  /** @param room returns how many such sockets the process can afford now */
  constructor(room: () => number) {
    this.#room = room;
  }

  get size(): number {
    return this.#busy.size + this.#idle.size;
  }

  add(socket: Socket): void {
    const peer = peerOf(socket);
    this.#busy.set(peer, socket);
    socket.once("close", () => this.#forget(peer, socket));
    this.trim();
  }

  /** It is a connection from now on. */
  settle(socket: Socket): void {
    this.#take(peerOf(socket));
  }

  /** Frees the socket's slot. Returns the function that gives it a slot again, as the newest. */
  suspend(socket: Socket): (isIdle: boolean) => void {
    const peer = peerOf(socket);
    const known = this.#take(peer);
    return (isIdle) => {
      if (known?.destroyed === false) {
        (isIdle ? this.#idle : this.#busy).set(peer, known);
      }
    };
  }

  /** Closes the sockets that exceed the room. */
  trim(): void {
    const max = Math.min(PENDING_HANDSHAKES_MAX, this.#room());
    for (const sockets of [this.#idle, this.#busy]) {
      for (const [peer, socket] of sockets) {
        if (this.size <= max) {
          return;
        }
        sockets.delete(peer);
        socket.destroy();
      }
    }
  }

  #take(peer: string): Socket | undefined {
    const known = this.#busy.get(peer) ?? this.#idle.get(peer);
    this.#busy.delete(peer);
    this.#idle.delete(peer);
    return known;
  }

  #forget(peer: string, socket: Socket): void {
    // The peer may have come again from the same port.
    if (this.#busy.get(peer) === socket || this.#idle.get(peer) === socket) {
      this.#take(peer);
    }
  }
}
