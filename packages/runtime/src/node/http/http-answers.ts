// Request heads as handlers see them, and refusals of upgrades and malformed requests.

import { type IncomingMessage, STATUS_CODES } from "node:http";
import type { Duplex } from "node:stream";
import { TLSSocket } from "node:tls";
import type { HttpRequest } from "../../http.js";
import { errnoOf } from "../file-errors.js";

const plainHeaders = (request: IncomingMessage): Record<string, string> => {
  const headers: Record<string, string> = {};
  for (const [name, value] of Object.entries(request.headers)) {
    if (value !== undefined) {
      headers[name] = Array.isArray(value) ? value.join(", ") : value;
    }
  }
  return headers;
};

/** RFC 9112, section 3.2.2: a target may be a whole URL, whose host then replaces the `Host` header. */
const ABSOLUTE_TARGET = /^https?:\/\/([^/?]*)\/?(.*)$/i;

export function toHttpRequest(request: IncomingMessage): HttpRequest {
  const [, host, rest] = ABSOLUTE_TARGET.exec(request.url ?? "") ?? [];
  const headers = plainHeaders(request);
  return {
    method: request.method ?? "GET",
    path: host === undefined ? (request.url ?? "/") : `/${rest}`,
    headers: host === undefined ? headers : { ...headers, host },
    remoteAddress: request.socket.remoteAddress ?? "unknown",
    isEncrypted: request.socket instanceof TLSSocket,
  };
}

/** Answers on a raw socket with a status and a reason, and closes it. */
export function refuse(socket: Duplex, status: number, reason: string): void {
  // The client may have gone already.
  socket.on("error", () => socket.destroy());
  if (!socket.writable) {
    socket.destroy();
    return;
  }
  const body = `${reason}\n`;
  socket.once("finish", () => socket.destroy());
  socket.end(
    [
      `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? ""}`,
      "connection: close",
      "content-type: text/plain; charset=utf-8",
      `content-length: ${Buffer.byteLength(body)}`,
      "",
      body,
    ].join("\r\n"),
  );
}

/** The status and the words for a request that Node's parser refused. */
export function malformedRequest(error: Error): { status: number; reason: string } {
  switch (errnoOf(error)) {
    case "HPE_HEADER_OVERFLOW":
      return { status: 431, reason: "the request head is too large" };
    case "ERR_HTTP_REQUEST_TIMEOUT":
      return { status: 408, reason: "the request took too long" };
    default:
      return { status: 400, reason: "malformed HTTP request" };
  }
}
