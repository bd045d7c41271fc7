// The accepting end of TLS, on sockets that a listener has accepted. Each connection gets the
// certificate of the moment.

import type { Socket } from "node:net";
import { createServer, type SecureContextOptions, type Server, type TLSSocket } from "node:tls";
import type { ListenTls, TlsIdentity } from "../../network.js";
import { examineClient } from "./client-certificate.js";

export interface TlsServerOptions {
  readonly tls: ListenTls;
  readonly handshakeTimeoutMs: number;
  /** The handshake is complete; nothing has been read. */
  readonly onOpen: (socket: TLSSocket) => void;
  readonly onRefused: (socket: Socket, reason: string) => void;
}

const contextOf = ({
  certificate,
  clientCa,
  clientCrls,
  key,
}: TlsIdentity): SecureContextOptions => ({
  cert: certificate,
  key,
  minVersion: "TLSv1.2",
  ...(clientCa !== undefined && { ca: clientCa }),
  ...(clientCrls !== undefined && { crl: [...clientCrls] }),
});

export class TlsServer {
  readonly #tls: ListenTls;
  /** Never listens. */
  readonly #server: Server;
  #identity: TlsIdentity;

  constructor({ handshakeTimeoutMs, onOpen, onRefused, tls }: TlsServerOptions) {
    this.#tls = tls;
    this.#identity = tls.identity();
    const asksClients = this.#identity.clientCa !== undefined;
    this.#server = createServer(
      {
        ...contextOf(this.#identity),
        handshakeTimeout: handshakeTimeoutMs,
        requestCert: asksClients,
        // Nodes of the cluster and people with passwords have none. The application reports a bad
        // certificate, because a TLS alert cannot name the remedy.
        rejectUnauthorized: false,
      },
      (socket) => {
        if (asksClients) {
          examineClient(socket);
        }
        onOpen(socket);
      },
    );
    this.#server.on("tlsClientError", (error, socket) => {
      // A reset is no violation; it happens.
      if (!("code" in error) || error.code !== "ECONNRESET") {
        onRefused(socket, `no TLS connection: ${error.message}`);
      }
      socket.destroy();
    });
  }

  /** `socket` holds what came of it. */
  accept(socket: Socket): void {
    const identity = this.#tls.identity();
    if (identity !== this.#identity) {
      this.#identity = identity;
      this.#server.setSecureContext(contextOf(identity));
    }
    this.#server.emit("connection", socket);
  }
}
