// Sends `GET /health` to a port, and classifies the response, which need not be HTTP.

import { request as httpRequest, type IncomingMessage } from "node:http";
import { printable } from "@millrace/runtime";
import { Unhealthy } from "./check.js";
import { type Address, openSocket } from "./network-steps.js";

/** The kind of program that listens on a port, as its response shows. */
export type HealthResponse =
  | {
      readonly kind: "http";
      readonly status: number;
      readonly date: string | undefined;
      readonly body: string;
    }
  | { readonly kind: "tls" }
  | { readonly kind: "silent" }
  | { readonly kind: "closed" }
  | { readonly kind: "other"; readonly bytes: string };

/** Node's HTTP parser attaches the bytes that it refused. */
type RequestError = NodeJS.ErrnoException & { readonly rawPacket?: Buffer };

const BODY_CHARACTERS_MAX = 1024 * 1024;
const TLS_ALERT = 0x15;
const TLS_HANDSHAKE = 0x16;

function classifyBytes(bytes: Buffer): HealthResponse {
  const isTlsRecord = (bytes[0] === TLS_ALERT || bytes[0] === TLS_HANDSHAKE) && bytes[1] === 0x03;
  return isTlsRecord
    ? { kind: "tls" }
    : { kind: "other", bytes: printable(bytes.toString("latin1"), 40) };
}

function classifyResponse(response: IncomingMessage, body: string): HealthResponse {
  const { headers, statusCode: status = 0, statusMessage = "" } = response;
  // Web servers refuse plain HTTP on their TLS port with a 400 that names the cause, Millrace with
  // 426.
  const mentionsTls = /HTTPS? (?:port|server)|TLS|SSL/i.test(`${statusMessage} ${body}`);
  return status === 426 || (status === 400 && mentionsTls)
    ? { kind: "tls" }
    : { kind: "http", status, date: headers.date, body };
}

/**
 * Requests `/health`. A body that is cut off, too long or too slow is returned as far as it came.
 * @throws Unhealthy when the connection fails
 */
export function askHealth(address: Address, timeoutMs: number): Promise<HealthResponse> {
  // The socket does the TLS, so the request itself is plain HTTP.
  const request = httpRequest({
    path: "/health",
    headers: { host: new URL(address.url).host },
    createConnection: () => openSocket(address),
  });
  return new Promise((resolve, reject) => {
    let response: IncomingMessage | undefined;
    let body = "";
    const finish = (withoutResponse: HealthResponse = { kind: "closed" }): void => {
      clearTimeout(timer);
      resolve(response === undefined ? withoutResponse : classifyResponse(response, body));
      request.destroy();
    };
    const timer = setTimeout(() => finish({ kind: "silent" }), timeoutMs);
    request.once("response", (incoming) => {
      response = incoming;
      incoming.setEncoding("utf8").on("data", (text: string) => {
        body += text;
        if (body.length > BODY_CHARACTERS_MAX) {
          finish();
        }
      });
      incoming.once("close", () => finish());
    });
    request.on("error", (error: RequestError) => {
      if (error.rawPacket !== undefined) {
        finish(classifyBytes(error.rawPacket));
      } else if (error.code === "ECONNRESET" || response !== undefined) {
        finish();
      } else {
        clearTimeout(timer);
        const next = "Try again; if it stays so, check proxies and firewalls in between.";
        reject(new Unhealthy(`the connection broke: ${error.message}`, next, { cause: error }));
      }
    });
    request.end();
  });
}
