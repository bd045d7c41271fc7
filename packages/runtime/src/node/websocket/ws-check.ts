// Checks the loaded `ws` before a listener starts. Its release is pinned, but a project's overrides,
// a bundler or a test runner can put another module in its place.

import { PassThrough } from "node:stream";
import { webSocketOptions } from "./websocket-options.js";

/** The private fields of ws's receiver that websocket-options.ts writes. */
const RECEIVER_FIELDS = ["_maxPayload", "_buffers", "_bufferedBytes", "_fragments"];

/** The private way in which ws's server makes a connection. */
type ServerSide = new (
  address: null,
  protocols: undefined,
  options: object,
) => {
  readonly _receiver?: object | null;
  setSocket?(socket: PassThrough, head: Uint8Array, options: object): void;
};

/** @throws Error that names the cause, if a listener cannot work with this class `WebSocket` of ws */
export function checkWs(webSocketClass: unknown): void {
  if (typeof webSocketClass !== "function") {
    throw new Error(
      "cannot start a broker, because the package ws was loaded in its form for browsers. " +
        "In Jest, begin the test file with /** @jest-environment node */. In a bundler, build for Node.",
    );
  }
  if ("bun" in process.versions) {
    // Bun has its own implementation under this name.
    return;
  }
  const probe = new (webSocketClass as ServerSide)(null, undefined, webSocketOptions);
  probe.setSocket?.(new PassThrough(), new Uint8Array(), webSocketOptions);
  const missing = RECEIVER_FIELDS.find((field) => !(field in (probe._receiver ?? {})));
  if (missing !== undefined) {
    throw new Error(
      `cannot start a broker, because the installed release of ws lacks _receiver.${missing}. ` +
        "Remove the override or resolution for ws, so that Millrace gets the release that it names.",
    );
  }
}
