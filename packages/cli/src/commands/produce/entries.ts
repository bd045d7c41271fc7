// The catalogue's entries for `millrace produce`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const produceEntries: readonly CatalogueEntry[] = [
  {
    path: ["produce"],
    summary: "send a record for each line of standard input, a file, or what you type",
    load: async () => (await import("./produce.js")).produceCommand,
  },
];
