// The catalogue's entries for `millrace audit`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const auditEntries: readonly CatalogueEntry[] = [
  {
    path: ["audit"],
    summary: "show the audit log: changes, logins and refusals",
    load: async () => (await import("./audit.js")).auditCommand,
  },
];
