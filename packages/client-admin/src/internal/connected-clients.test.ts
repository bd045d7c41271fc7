import { expect, test } from "vitest";
import type { NodeStats } from "../cluster/stats.js";
import { connectedClients } from "./connected-clients.js";

const node = (...clients: readonly (readonly [string | null, string, number])[]) =>
  ({
    clients: clients.map(([clientId, address, connectedAtMs]) => ({
      ...{ clientId, address, connectedAtMs },
      ...{ number: 1, software: "millrace", receivedBytes: 10, sentBytes: 1 },
    })),
  }) satisfies Pick<NodeStats, "clients">;

test("a client with connections to several nodes is one line", () => {
  const clients = connectedClients([
    node(["billing", "10.0.0.5:40001", 7], ["billing", "10.0.0.6:40001", 8]),
    undefined,
    node(["billing", "10.0.0.5:40002", 5], [null, "[::1]:40002", 9]),
  ]);
  expect(clients).toMatchObject([
    { clientId: null, host: "[::1]", connections: 1 },
    { host: "10.0.0.5", connections: 2, connectedAtMs: 5, receivedBytes: 20, sentBytes: 2 },
    { host: "10.0.0.6", connections: 1 },
  ]);
});
