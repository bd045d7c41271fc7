// Plain HTTP on a listener's port: requests with bounded bodies, and responses that may stream.

import type { ConnectionSecurity } from "./connection-security.js";
import type { AbortSignalLike } from "./platform.js";

/** A plain HTTP request, or the request for a WebSocket upgrade. */
export interface HttpRequest {
  readonly method: string;
  /** Path with query, as sent. */
  readonly path: string;
  /** Lower-case names. */
  readonly headers: Readonly<Record<string, string>>;
  readonly remoteAddress: string;
  /** Whether the request came over TLS. */
  readonly isEncrypted?: boolean;
  /** The TLS properties of a plain request's connection, such as the client's certificate. */
  readonly security?: ConnectionSecurity | undefined;
  /**
   * Reads the whole body; an upgrade has none. The listener holds no body in memory before this
   * call, and refuses a declared length above `maxBytes` without reading. A handler that lets the
   * error pass responds with the error's status.
   * @throws HttpBodyError
   */
  readBody?(maxBytes: number): Promise<Uint8Array>;
  /**
   * Counts the request as a connection until its response, so that new sockets cannot displace a
   * long poll. Returns false if the listener has no room for another connection.
   */
  countAsConnection?(): boolean;
  /** Aborts when the exchange ends early: the client left or was cut, or the listener closed. */
  readonly signal?: AbortSignalLike;
}

/** The response to a plain HTTP request. */
export interface HttpResponse {
  readonly status: number;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body: string | Uint8Array;
  /**
   * Further chunks that follow `body`. The listener asks for the next chunk only when the socket
   * has room, and cuts a client that reads nothing for `partialMessageTimeoutMs`. An open stream
   * counts as a connection. A stream that waits must also watch the request's `signal`. A stream
   * that throws cuts the connection, so that the client sees an incomplete response.
   */
  readonly stream?: AsyncIterable<string | Uint8Array> | undefined;
}

/** A request body that could not be read. */
export class HttpBodyError extends Error {
  override readonly name = "HttpBodyError";
  /** 413: the body is too large. 503: other bodies fill the memory. 400: the body is incomplete. */
  readonly status: 400 | 413 | 503;

  constructor(status: HttpBodyError["status"], message: string) {
    super(message);
    this.status = status;
  }
}

export const bodyTooLarge = (maxBytes: number): HttpBodyError =>
  new HttpBodyError(413, `the request body exceeds the limit of ${maxBytes} bytes`);

/** Returns the response for a handler that threw. */
export const failureResponse = (error: unknown): HttpResponse =>
  error instanceof HttpBodyError
    ? { status: error.status, body: `${error.message}\n` }
    : { status: 500, body: "internal error\n" };

export const tooManyStreams = (reason: string): HttpResponse => ({
  status: 503,
  body: `${reason}\n`,
});
