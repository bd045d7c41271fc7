// The connected clients. A program has one or more connections to each node, and is listed once.

import type { ClientStats, NodeStats } from "../cluster/stats.js";

/** The connections of one client from one machine, over all nodes. */
export interface ConnectedClient
  extends Pick<
    ClientStats,
    "clientId" | "software" | "connectedAtMs" | "receivedBytes" | "sentBytes"
  > {
  readonly key: string;
  /** The machine, without the connection's own port. */
  readonly host: string;
  readonly connections: number;
}

/** `connectedAtMs` is that of the oldest connection; bytes are sums over those that are open. */
export function connectedClients(
  nodes: readonly (Pick<NodeStats, "clients"> | undefined)[],
): readonly ConnectedClient[] {
  const found = new Map<string, ConnectedClient>();
  for (const client of nodes.flatMap((node) => node?.clients ?? [])) {
    const { clientId, software } = client;
    const host = client.address.replace(/:\d+$/, "");
    const key = JSON.stringify([clientId, software, host]);
    const known = found.get(key);
    found.set(key, {
      key,
      clientId,
      software,
      host,
      connections: (known?.connections ?? 0) + 1,
      connectedAtMs: Math.min(known?.connectedAtMs ?? client.connectedAtMs, client.connectedAtMs),
      receivedBytes: (known?.receivedBytes ?? 0) + client.receivedBytes,
      sentBytes: (known?.sentBytes ?? 0) + client.sentBytes,
    });
  }
  return [...found.values()].sort(
    (one, other) =>
      (one.clientId ?? "").localeCompare(other.clientId ?? "") || one.key.localeCompare(other.key),
  );
}
