// The catalogue's entries for `millrace keys`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const keysEntries: readonly CatalogueEntry[] = [
  {
    path: ["keys", "read"],
    summary: "print a key's records, and its version",
    load: async () => (await import("./keys.js")).keysReadCommand,
  },
  {
    path: ["keys", "version"],
    summary: "print a key's version, for `produce --expect`",
    load: async () => (await import("./keys.js")).keysVersionCommand,
  },
];
