// Turns what went wrong below (a failed dial, a close frame, an error answer) into the error a
// caller sees. Text from the peer is made printable on the way.

import {
  type CborItem,
  errorMessageOf,
  errorName,
  isMillraceError,
  MillraceError,
  reasonOf,
} from "@millrace/protocol";
import { type CloseReason, DialError, printable } from "@millrace/runtime";

const PEER_TEXT_LENGTH_MAX = 1000;
const unprintable = /[\p{Cc}\p{Cf}\u2028\u2029]/u;

function peerText(text: string): string {
  return text.length > PEER_TEXT_LENGTH_MAX || unprintable.test(text)
    ? printable(text, PEER_TEXT_LENGTH_MAX)
    : text;
}

/** Returns the error of a response whose `errorCode` is not 0. */
export function errorFromAnswer(errorNumber: number, body: CborItem): MillraceError {
  const message = errorMessageOf(body);
  return new MillraceError(
    errorName(errorNumber),
    message === null ? undefined : peerText(message),
  );
}

/**
 * Returns the error for a code and a message inside a body, as most responses carry one per item.
 */
export function errorFromItem(
  item: { readonly errorCode: number; readonly errorMessage: string | null },
  details: Readonly<Record<string, unknown>> = {},
): MillraceError {
  const { errorCode, errorMessage } = item;
  return new MillraceError(
    errorName(errorCode),
    errorMessage === null ? undefined : peerText(errorMessage),
    { details },
  );
}

/** Nothing was sent: dialing or `hello` failed. Errors that name a deeper cause pass through. */
export function connectError(
  url: string,
  error: unknown,
  /** The timeout of dialing and `hello` together. */
  connectTimeoutMs?: number,
): MillraceError {
  if (isMillraceError(error)) {
    // A request of `hello` has what is left of the time; that number would confuse a reader.
    const isLate = error.code === "REQUEST_TIMED_OUT" && connectTimeoutMs !== undefined;
    const why = isLate ? `it took more than ${connectTimeoutMs} ms` : reasonOf(error);
    return error.code === "REQUEST_TIMED_OUT" || error.code === "NETWORK_EXCEPTION"
      ? new MillraceError("CONNECTION_FAILED", `${url} did not complete hello: ${why}`, {
          cause: error,
          details: { url },
        })
      : error;
  }
  // Waiting makes no certificate better.
  const isUntrusted = error instanceof DialError && error.code === "UNTRUSTED";
  const code = isUntrusted ? "SSL_AUTHENTICATION_FAILED" : "CONNECTION_FAILED";
  return new MillraceError(code, `${url}: ${dialProblem(error)}`, {
    cause: error,
    details: { url },
  });
}

function dialProblem(error: unknown): string {
  if (!(error instanceof DialError)) {
    return `could not connect (${reasonOf(error)})`;
  }
  switch (error.code) {
    case "REFUSED":
      return "nothing listens there; is the broker running (millrace start)?";
    case "TIMEOUT":
      return "no response in time; check the host, the port and firewalls";
    case "REJECTED":
      if (error.status === 426) {
        return "it wants TLS: write wss:// instead of ws://";
      }
      if (error.status === 503) {
        return `takes no connections at the moment (${peerText(error.message)})`;
      }
      return `refused with HTTP ${error.status ?? "error"}; is it a Millrace broker, and does it allow this origin? (${peerText(error.message)})`;
    case "INVALID_URL":
      return "not a usable WebSocket URL";
    case "UNTRUSTED":
      return `its certificate is not trusted (${peerText(error.message)}); name the certificate authority that signed it, or its fingerprint: option tls, on the command line --ca or --fingerprint`;
    case "UNKNOWN_HOST":
      return "no address is known for this host name";
    case "UNREACHABLE":
      return `could not connect (${peerText(error.message)}); it may be starting or stopping, or may not be a Millrace broker`;
    case "ABORTED":
      return "dialing was given up";
  }
}

/** The connection broke under requests that were written: their outcome is unknown. */
export function brokenError(url: string, reason: CloseReason): MillraceError {
  const text = reason.reason === "" ? "" : ` ${peerText(reason.reason)}`;
  return new MillraceError(
    "NETWORK_EXCEPTION",
    `the connection to ${url} closed (${reason.code}${text}) before a response arrived`,
    reason.error === undefined ? { details: { url } } : { cause: reason.error, details: { url } },
  );
}

/** The same break, for a request that was still waiting to be written. */
export function unsentError(url: string): MillraceError {
  return new MillraceError("CONNECTION_FAILED", `the connection to ${url} closed before sending`, {
    details: { url },
  });
}

export function violationError(url: string, problem: string): MillraceError {
  return new MillraceError("PROTOCOL_VIOLATION", `${url}: ${problem}`, { details: { url } });
}
