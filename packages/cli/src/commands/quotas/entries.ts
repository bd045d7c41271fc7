// The catalogue's entries for `millrace quotas`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const quotasEntries: readonly CatalogueEntry[] = [
  {
    path: ["quotas", "list"],
    summary: "list quotas",
    load: async () => (await import("./quotas.js")).quotasListCommand,
  },
  {
    path: ["quotas", "set"],
    summary: "set quotas for a user or client id",
    load: async () => (await import("./quotas.js")).quotasSetCommand,
  },
  {
    path: ["quotas", "remove"],
    summary: "remove quotas",
    load: async () => (await import("./quotas.js")).quotasRemoveCommand,
  },
];
