// The catalogue's entries for `millrace backup` and `millrace restore`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const backupEntries: readonly CatalogueEntry[] = [
  {
    path: ["backup", "now"],
    summary: "make a backup, and wait for it",
    load: async () => (await import("./backup-now.js")).backupNowCommand,
  },
  {
    path: ["backup", "list"],
    summary: "list the backups in an object store",
    load: async () => (await import("./backup-list.js")).backupListCommand,
  },
  {
    path: ["backup", "verify"],
    summary: "download a backup, and check every object",
    load: async () => (await import("./backup-verify.js")).backupVerifyCommand,
  },
  {
    path: ["restore"],
    summary: "write a new data directory from a backup",
    load: async () => (await import("./restore.js")).restoreCommand,
  },
];
