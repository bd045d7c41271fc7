// Node's network: WebSockets by ws, on node:http.

import type { ListeningNetwork } from "../../network.js";
import { BufferPool } from "../../pools/buffer-pool.js";
import { nodeContexts } from "../node-contexts.js";
import { assertUsable } from "../tls/tls-dial.js";
import type { TlsTrust } from "../tls/tls-trust.js";
import { createDial } from "./dial.js";

/** Memory of lent messages that is kept for the next ones, in both directions. */
const FREE_MESSAGE_BYTES_MAX = 8 * 1024 * 1024;

/** @throws Error when `trust` holds what is no certificate, or no key for it */
export function createNodeNetwork(trust?: TlsTrust): ListeningNetwork {
  if (trust !== undefined) {
    assertUsable(trust);
  }
  const messages = new BufferPool({ maxFreeBytes: FREE_MESSAGE_BYTES_MAX });
  const dial = createDial(messages, trust);
  return {
    // A socket outlives the request that has opened it, so it must not keep that request's context.
    dial: (...args) => nodeContexts.detached(() => dial(...args)),
    // A client never loads the server's side.
    listen: async (options) => (await import("./listen.js")).listen(options, messages),
  };
}

export const nodeNetwork: ListeningNetwork = createNodeNetwork();
