// The catalogue's entries for `millrace schedules`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const schedulesEntries: readonly CatalogueEntry[] = [
  {
    path: ["schedules", "upsert"],
    summary: "create or replace a schedule",
    load: async () => (await import("./schedules.js")).schedulesUpsertCommand,
  },
  {
    path: ["schedules", "list"],
    summary: "list schedules with their next runs",
    load: async () => (await import("./schedules.js")).schedulesListCommand,
  },
  {
    path: ["schedules", "delete"],
    summary: "delete a schedule",
    load: async () => (await import("./schedules.js")).schedulesDeleteCommand,
  },
];
