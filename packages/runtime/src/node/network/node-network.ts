// Node's network: WebSockets by ws, on node:http.

import type { ConnectionEvents, ListeningNetwork } from "../../network.js";
import { BufferPool } from "../../pools/buffer-pool.js";
import { nodeContexts } from "../node-contexts.js";
import { assertUsable } from "../tls/tls-dial.js";
import type { TlsSource } from "../tls/tls-trust.js";
import { createDial } from "./dial.js";

/** Memory of lent messages that is kept for the next ones, in both directions. */
const FREE_MESSAGE_BYTES_MAX = 8 * 1024 * 1024;

/**
 * @param messages the pool for lent messages
 * @throws Error when `trust` holds what is no certificate, or no key for it
 */
export function createNodeNetwork(
  trust?: TlsSource,
  messages: BufferPool = new BufferPool({ maxFreeBytes: FREE_MESSAGE_BYTES_MAX }),
): ListeningNetwork {
  if (typeof trust === "object") {
    assertUsable(trust);
  }
  const dial = createDial(messages, trust);
  let dialedCount = 0;
  const counting = (events: ConnectionEvents): ConnectionEvents => {
    dialedCount++;
    return {
      onMessage: events.onMessage.bind(events),
      ...(events.onPartial && { onPartial: events.onPartial.bind(events) }),
      ...(events.onDrain && { onDrain: events.onDrain.bind(events) }),
      onClose(reason) {
        dialedCount--;
        events.onClose(reason);
      },
    };
  };
  return {
    dialedCount: () => dialedCount,
    // A socket outlives the request that has opened it, so it must not keep that request's context.
    dial: (url, options, attach) =>
      nodeContexts.detached(() => dial(url, options, (connection) => counting(attach(connection)))),
    // A client never loads the server's side.
    listen: async (options) => (await import("./listen.js")).listen(options, messages),
  };
}

export const nodeNetwork: ListeningNetwork = createNodeNetwork();
