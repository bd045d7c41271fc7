// The catalogue's entries for `millrace doctor`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const doctorEntries: readonly CatalogueEntry[] = [
  {
    path: ["doctor"],
    summary: "find out, step by step, why a broker cannot be reached",
    load: async () => (await import("./doctor.js")).doctorCommand,
  },
];
