// The catalogue's entries for `millrace partitions`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const partitionsEntries: readonly CatalogueEntry[] = [
  {
    path: ["partitions", "reassign"],
    summary: "move replicas to the brokers that you name, or spread them over all",
    load: async () => (await import("./partitions-reassign.js")).partitionsReassignCommand,
  },
  {
    path: ["partitions", "elect"],
    summary: "give partitions their preferred leaders, or any that is left",
    load: async () => (await import("./partitions-elect.js")).partitionsElectCommand,
  },
];
