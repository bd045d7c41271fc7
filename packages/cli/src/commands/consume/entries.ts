// The catalogue's entries for `millrace consume`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const consumeEntries: readonly CatalogueEntry[] = [
  {
    path: ["consume"],
    summary: "print records as they arrive",
    load: async () => (await import("./consume.js")).consumeCommand,
  },
];
