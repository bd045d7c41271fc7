// The catalogue's entries for `millrace top`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const topEntries: readonly CatalogueEntry[] = [
  {
    path: ["top"],
    summary: "watch topics, groups and clients at work",
    load: async () => (await import("./top.js")).topCommand,
  },
];
