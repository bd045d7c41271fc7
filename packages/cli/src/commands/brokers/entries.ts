// The catalogue's entries for `millrace brokers`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const brokersEntries: readonly CatalogueEntry[] = [
  {
    path: ["brokers", "list"],
    summary: "list brokers with their state, leaderships and replicas",
    load: async () => (await import("./brokers-list.js")).brokersListCommand,
  },
  {
    path: ["brokers", "safe-to-stop"],
    summary: "check that the cluster keeps working while these brokers are down",
    load: async () => (await import("./brokers-safe.js")).brokersSafeToStopCommand,
  },
  {
    path: ["brokers", "safe-to-remove"],
    summary: "check that the cluster needs no replica or vote of these brokers",
    load: async () => (await import("./brokers-safe.js")).brokersSafeToRemoveCommand,
  },
  {
    path: ["brokers", "drain"],
    summary: "move all replicas of a broker to others, so that it can be removed",
    load: async () => (await import("./brokers-drain.js")).brokersDrainCommand,
  },
  {
    path: ["brokers", "remove"],
    summary: "forget a broker that was drained and has stopped",
    load: async () => (await import("./brokers-remove.js")).brokersRemoveCommand,
  },
];
