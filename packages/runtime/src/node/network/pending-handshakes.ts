// Sockets that are no connections yet: they have said nothing, are in the middle of a handshake, or
// ask by plain HTTP. They have their own slots, besides those of connections. When the slots are
// full, the oldest handshake is closed, so silent sockets cannot block new clients.

import type { Socket } from "node:net";

export const PENDING_HANDSHAKES_MAX = 1_000;

/** Inside TLS it is another object, with the same peer. */
const peerOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;

export class PendingHandshakes {
  /** In the order in which they came. */
  readonly #sockets = new Map<string, Socket>();

  add(socket: Socket): void {
    const peer = peerOf(socket);
    this.#seat(peer, socket);
    socket.once("close", () => this.#forget(peer, socket));
  }

  /** It is a connection from now on. */
  settle(socket: Socket): void {
    this.#sockets.delete(peerOf(socket));
  }

  /** Frees the socket's slot. Returns the function that gives it a slot again, as the newest. */
  suspend(socket: Socket): () => void {
    const peer = peerOf(socket);
    const known = this.#sockets.get(peer);
    this.#sockets.delete(peer);
    return () => {
      if (known?.destroyed === false) {
        this.#seat(peer, known);
      }
    };
  }

  #seat(peer: string, socket: Socket): void {
    const [oldest] = this.#sockets;
    if (this.#sockets.size >= PENDING_HANDSHAKES_MAX && oldest !== undefined) {
      this.#sockets.delete(oldest[0]);
      oldest[1].destroy();
    }
    this.#sockets.set(peer, socket);
  }

  #forget(peer: string, socket: Socket): void {
    // The peer may have come again from the same port.
    if (this.#sockets.get(peer) === socket) {
      this.#sockets.delete(peer);
    }
  }
}
