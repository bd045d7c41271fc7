// The catalogue's entries for `millrace config`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const configEntries: readonly CatalogueEntry[] = [
  {
    path: ["config", "describe"],
    summary: "explain each configuration key, with its default; needs no broker",
    load: async () => (await import("./config-describe.js")).configDescribeCommand,
  },
  {
    path: ["config", "show"],
    summary: "show the settings of a running broker",
    load: async () => (await import("./config-show.js")).configShowCommand,
  },
  {
    path: ["config", "set"],
    summary: "change settings of the cluster, without a restart",
    load: async () => (await import("./config-set.js")).configSetCommand,
  },
  {
    path: ["config", "unset"],
    summary: "return settings of the cluster to their start-up values",
    load: async () => (await import("./config-set.js")).configUnsetCommand,
  },
];
