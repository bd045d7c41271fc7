// Reads the identity from a client's certificate. Names are read from their parts, never from a
// text that joins them: there a comma or a line feed in one name looks like another name.

import type { X509Certificate } from "node:crypto";
import type { TLSSocket } from "node:tls";
import type { ClientCertificate } from "../../connection-security.js";
import { nowMs } from "../real-time.js";

/** Node takes the first certificate out of the chain each time it is asked, so it is asked once. */
const known = new WeakMap<TLSSocket, ClientCertificate | string>();

/** A string is the reason why the certificate is invalid; undefined: the client has shown none. */
export const clientCertificateOf = (socket: TLSSocket): ClientCertificate | string | undefined =>
  known.get(socket);

/** To be called after the handshake, at the accepting end. */
export function examineClient(socket: TLSSocket): void {
  const shown = socket.getPeerX509Certificate();
  if (shown === undefined) {
    return;
  }
  const expiresAtMs = Date.parse(shown.validTo);
  if (!socket.authorized) {
    known.set(socket, String(socket.authorizationError));
  } else if (nowMs() < expiresAtMs) {
    known.set(socket, { names: namesIn(shown), expiresAtMs });
  } else {
    // A session that is taken up again was checked when it began.
    known.set(socket, "CERT_HAS_EXPIRED");
  }
}

function namesIn(certificate: X509Certificate): ClientCertificate["names"] {
  const subject = certificate.toLegacyObject().subject as unknown as Readonly<
    Record<string, string | readonly string[] | undefined>
  >;
  const inSubject = (field: string): readonly string[] => [subject?.[field] ?? []].flat();
  const { subjectAltName = "" } = certificate;
  // Node puts names with unusual characters in quotes. A login does not need them.
  const others = subjectAltName.includes('"') ? [] : subjectAltName.split(", ");
  const among = (kind: string): readonly string[] =>
    others.filter((name) => name.startsWith(kind)).map((name) => name.slice(kind.length));
  return {
    cn: inSubject("CN"),
    ou: inSubject("OU"),
    o: inSubject("O"),
    email: among("email:"),
    dns: among("DNS:"),
    uri: among("URI:"),
  };
}
