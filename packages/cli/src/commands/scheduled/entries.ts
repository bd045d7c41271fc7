// The catalogue's entries for `millrace scheduled`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const scheduledEntries: readonly CatalogueEntry[] = [
  {
    path: ["scheduled", "list"],
    summary: "list delayed records, the next first",
    load: async () => (await import("./scheduled.js")).scheduledListCommand,
  },
  {
    path: ["scheduled", "cancel"],
    summary: "cancel delayed records before they are due",
    load: async () => (await import("./scheduled.js")).scheduledCancelCommand,
  },
];
