// Closes a connection in stages (RFC 9112, 9.6). A socket that is closed with unread input sends a
// reset, and a client that is still sending its body loses the response: a proxy then reports 502.

import type { IncomingMessage } from "node:http";
import { clearTimeout, setTimeout } from "../real-time.js";

const LINGER_MS = 2_000;

/** After the response, discards the request's body until the client closes or the time is up. */
export function lingerOnClose(request: IncomingMessage): void {
  const { socket } = request;
  // Node's HTTP server calls this method after a connection's last response.
  socket.destroySoon = (): void => {
    const timer = setTimeout(() => socket.destroy(), LINGER_MS).unref();
    socket.once("close", () => clearTimeout(timer)).end();
    request.resume();
  };
}
