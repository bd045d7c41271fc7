// The dialing end of TLS: whom a client trusts, and the words for what it does not.

import type { X509Certificate } from "node:crypto";
import { isIP } from "node:net";
import {
  type ConnectionOptions,
  checkServerIdentity,
  connect,
  createSecureContext,
  type SecureContextOptions,
  type TLSSocket,
} from "node:tls";
import { toError } from "../../errors.js";
import { errnoOf } from "../file-errors.js";
import { nowMs } from "../real-time.js";
import { isForServers } from "./certificates.js";
import type { TlsDialOptions, TlsTrust } from "./tls-trust.js";

/** Why a certificate is not accepted, in the words of the caller's log. */
export class UntrustedError extends Error {
  override readonly name = "UntrustedError";
}

/** 64 digits and nothing else; undefined when it is no fingerprint. */
function plainFingerprint(text: string): string | undefined {
  const digits = text
    .replace(/^\s*sha-?256(?: fingerprint)?[:=]/i, "")
    .replaceAll(/[:\s]/g, "")
    .toLowerCase();
  return /^[0-9a-f]{64}$/.test(digits) ? digits : undefined;
}

const contextOf = ({ ca, cert, key }: TlsTrust): SecureContextOptions => ({
  minVersion: "TLSv1.2",
  ...(cert !== undefined && { cert, key }),
  ...(ca !== undefined && { ca: typeof ca === "string" ? ca : [...ca] }),
});

/**
 * @throws Error when a text is no PEM, or the key is another certificate's: each connection would
 *   fail of it
 */
export function assertUsable(trust: TlsTrust): void {
  try {
    createSecureContext(contextOf(trust));
  } catch (error) {
    const reason = toError(error).message;
    throw new Error(`these certificates and keys cannot be used: ${reason}`, { cause: error });
  }
}

/**
 * Connects. A certificate that is not accepted destroys the socket with an error before anything is
 * read from it.
 */
export function connectTls({ host, port, takesAnyCertificate, trust }: TlsDialOptions): TLSSocket {
  const { fingerprint } = trust;
  const options: ConnectionOptions = {
    host,
    port,
    // RFC 6066 knows no addresses.
    servername: isIP(host) === 0 ? host : "",
    rejectUnauthorized: !takesAnyCertificate && fingerprint === undefined,
    ...contextOf(trust),
  };
  const socket = connect(options);
  if (fingerprint !== undefined && !takesAnyCertificate) {
    socket.once("secureConnect", () => {
      try {
        const problem = pinProblem(socket, { host, fingerprint });
        if (problem !== undefined) {
          socket.destroy(new UntrustedError(problem));
        }
      } catch (cause) {
        const problem = `its fingerprint cannot be checked: ${toError(cause).message}`;
        socket.destroy(new UntrustedError(problem, { cause }));
      }
    });
  }
  return socket;
}

/**
 * Undefined: the certificate is the one that was named, or that one has signed it for this host.
 */
function pinProblem(
  socket: TLSSocket,
  { fingerprint, host }: { readonly fingerprint: string; readonly host: string },
): string | undefined {
  // Asked once: Node takes the first certificate out of the chain each time.
  const shown = socket.getPeerX509Certificate();
  const wanted = plainFingerprint(fingerprint);
  if (wanted === undefined) {
    return `"${fingerprint}" is not a SHA-256 fingerprint, which has 64 hexadecimal digits`;
  }
  const isWanted = (certificate: X509Certificate): boolean =>
    plainFingerprint(certificate.fingerprint256) === wanted;
  if (shown === undefined) {
    return "it shows no certificate";
  }
  if (isWanted(shown)) {
    return undefined;
  }
  const issuer = shown.issuerCertificate;
  const isSigned =
    issuer !== undefined &&
    isWanted(issuer) &&
    issuer.ca &&
    shown.checkIssued(issuer) &&
    shown.verify(issuer.publicKey);
  if (!isSigned) {
    return `its certificate has another fingerprint: ${shown.fingerprint256}`;
  }
  // An authority may also sign for clients: none of them is a broker.
  if (!isForServers(shown.raw)) {
    return "its certificate is not for servers";
  }
  const now = nowMs();
  const isOfNow = [shown, issuer].every(
    ({ validFrom, validTo }) => Date.parse(validFrom) <= now && now <= Date.parse(validTo),
  );
  return isOfNow
    ? checkServerIdentity(host, shown.toLegacyObject())?.message
    : `its certificate is valid from ${shown.validFrom} to ${shown.validTo}`;
}

/**
 * Codes of OpenSSL's objections to a certificate, of which there are many, and of Node's about its
 * name.
 */
const objections = /CERT|SIGNATURE|ISSUER|CRL|CHAIN|_CA$|HOSTNAME_MISMATCH/;

/**
 * Returns the problem with the peer's certificate; undefined when the error is about something
 * else.
 */
export function certificateProblem(error: Error): string | undefined {
  const isObjection = error instanceof UntrustedError || objections.test(errnoOf(error) ?? "");
  return isObjection ? error.message : undefined;
}

/** The other side answered, but not in TLS. */
export const speaksNoTls = (error: Error): boolean =>
  /wrong.version.number|packet.length.too.long/i.test(`${errnoOf(error)} ${error.message}`);
