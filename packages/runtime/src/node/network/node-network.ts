// Node's network: WebSockets by ws, on node:http.

import type { ListeningNetwork } from "../../network.js";
import { assertUsable } from "../tls/tls-dial.js";
import type { TlsTrust } from "../tls/tls-trust.js";
import { createDial } from "./dial.js";
import { listen } from "./listen.js";

/** @throws Error when `trust` holds what is no certificate, or no key for it */
export function createNodeNetwork(trust?: TlsTrust): ListeningNetwork {
  if (trust !== undefined) {
    assertUsable(trust);
  }
  return { dial: createDial(trust), listen };
}

export const nodeNetwork: ListeningNetwork = createNodeNetwork();
