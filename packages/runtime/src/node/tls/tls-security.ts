// Reads the TLS properties of a socket.

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import type { ConnectionSecurity } from "../../connection-security.js";
import { clientCertificateOf } from "./client-certificate.js";

/** RFC 9266, section 4.2. */
const BINDING_LABEL = "EXPORTER-Channel-Binding";
const BINDING_BYTES = 32;

/** Undefined for a socket without TLS. To be asked after the handshake. */
export function securityOf(socket: Socket): ConnectionSecurity | undefined {
  if (!(socket instanceof TLSSocket)) {
    return undefined;
  }
  const shown = clientCertificateOf(socket);
  // Deno's sockets export no keying material. Only brokers bind their logins to the channel.
  const hasBinding =
    socket.getProtocol() === "TLSv1.3" && typeof socket.exportKeyingMaterial === "function";
  return {
    channelBinding: hasBinding
      ? new Uint8Array(socket.exportKeyingMaterial(BINDING_BYTES, BINDING_LABEL, Buffer.alloc(0)))
      : undefined,
    // At the accepting end it would speak of the client.
    isTrusted: socket.authorized && shown === undefined,
    ...(typeof shown === "string"
      ? { clientCertificateProblem: shown }
      : { clientCertificate: shown }),
  };
}
