// The catalogue's entries for `millrace cluster`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const clusterEntries: readonly CatalogueEntry[] = [
  {
    path: ["cluster", "start"],
    summary: "run several brokers on this machine until Ctrl-C",
    load: async () => (await import("./cluster-start.js")).clusterStartCommand,
  },
  {
    path: ["cluster", "describe"],
    summary: "show the cluster's id, brokers, controller and problems",
    load: async () => (await import("./cluster-describe.js")).clusterDescribeCommand,
  },
  {
    path: ["cluster", "health"],
    summary: "list problems and their remedies; exit code 1 if there are any",
    load: async () => (await import("./cluster-health.js")).clusterHealthCommand,
  },
  {
    path: ["cluster", "losses"],
    summary: "list lost records and their copies, or clear those reports",
    load: async () => (await import("./cluster-losses.js")).clusterLossesCommand,
  },
  {
    path: ["cluster", "rebalance"],
    summary: "even out replicas, leaders and disk use over the brokers",
    load: async () => (await import("./cluster-rebalance.js")).clusterRebalanceCommand,
  },
  {
    path: ["cluster", "quorum"],
    summary: "show which brokers vote on the cluster's metadata, or change them",
    load: async () => (await import("./cluster-quorum.js")).clusterQuorumCommand,
  },
  {
    path: ["cluster", "upgrade"],
    summary: "raise metadata.version, once all brokers run the new release",
    load: async () => (await import("./cluster-upgrade.js")).clusterUpgradeCommand,
  },
  {
    path: ["cluster", "recover"],
    summary: "make one broker the only voter, after a majority of the voters is permanently lost",
    load: async () => (await import("./cluster-recover.js")).clusterRecoverCommand,
  },
];
