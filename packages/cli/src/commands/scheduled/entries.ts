// The catalogue's entries for `millrace scheduled`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const scheduledEntries: readonly CatalogueEntry[] = [
  {
    path: ["scheduled", "list"],
    summary: "list delayed records, the next first",
    load: async () => (await import("./scheduled.js")).scheduledListCommand,
  },
  {
    path: ["scheduled", "get"],
    summary: "show the delayed record that has a record id",
    load: async () => (await import("./scheduled.js")).scheduledGetCommand,
  },
  {
    path: ["scheduled", "cancel"],
    summary: "cancel delayed records before they are due",
    load: async () => (await import("./scheduled-changes.js")).scheduledCancelCommand,
  },
  {
    path: ["scheduled", "reschedule"],
    summary: "give delayed records another time",
    load: async () => (await import("./scheduled-changes.js")).scheduledRescheduleCommand,
  },
];
