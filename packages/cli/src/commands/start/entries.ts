// The catalogue's entries for `millrace start`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const startEntries: readonly CatalogueEntry[] = [
  {
    path: ["start"],
    summary: "run a broker until Ctrl-C",
    load: async () => (await import("./start.js")).startCommand,
  },
];
