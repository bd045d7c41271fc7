// One HTTP request with large bodies. `fetch` copies both bodies several times on the event loop,
// which delays the broker's clients. Redirects are not followed.

import { request as httpRequest, type IncomingHttpHeaders, type IncomingMessage } from "node:http";
import { request as httpsRequest } from "node:https";
import { setImmediate as nextTurn } from "node:timers/promises";

/** A larger `Content-Length` is not trusted before its bytes have arrived. */
const PREALLOCATED_BYTES_MAX = 64 * 1024 * 1024;

export interface Transfer {
  readonly method: string;
  readonly url: URL;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Uint8Array | undefined;
  /** Receives the response's body if that fits. */
  readonly into?: Uint8Array | undefined;
  readonly signal: AbortSignal;
  /** The connection is closed after this time without a byte in either direction. */
  readonly silenceMs: number;
}

export interface TransferResult {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly bytes: Uint8Array;
}

/** @throws Error if the connection fails or ends early; after an abort, the signal's reason */
export async function transfer({
  body,
  into,
  silenceMs,
  url,
  ...options
}: Transfer): Promise<TransferResult> {
  const send = url.protocol === "https:" ? httpsRequest : httpRequest;
  let silence: Error | undefined;
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = send(url, { ...options, timeout: silenceMs }, resolve).on("error", reject);
      request.on("timeout", () => {
        silence = new Error(`the connection was silent for ${silenceMs} ms`);
        request.destroy(silence);
      });
      request.end(body);
    });
    const { headers, statusCode: status = 0 } = response;
    return { status, headers, bytes: await readBody(response, into) };
  } catch (error) {
    options.signal.throwIfAborted();
    throw silence ?? error;
  }
}

async function readBody(
  response: IncomingMessage,
  into: Uint8Array | undefined,
): Promise<Uint8Array> {
  const announced = Number(response.headers["content-length"] ?? 0);
  let bytes = into ?? Buffer.allocUnsafeSlow(Math.min(announced, PREALLOCATED_BYTES_MAX));
  let length = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    if (length + chunk.length > bytes.length) {
      const larger = Buffer.allocUnsafeSlow(2 * (length + chunk.length));
      larger.set(bytes.subarray(0, length));
      bytes = larger;
    }
    length += chunk.copy(bytes, length);
    // Otherwise each download takes 2 MiB in every turn, and a client's request needs several turns.
    await nextTurn();
  }
  return new Uint8Array(bytes.buffer, bytes.byteOffset, length);
}
