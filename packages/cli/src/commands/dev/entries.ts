// The catalogue's entries for `millrace dev`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const devEntries: readonly CatalogueEntry[] = [
  {
    path: ["dev"],
    summary: "run a broker for development, and a program beside it",
    load: async () => (await import("./dev.js")).devCommand,
  },
];
