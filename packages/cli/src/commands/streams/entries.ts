// The catalogue's entries for `millrace streams`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const streamsEntries: readonly CatalogueEntry[] = [
  {
    path: ["streams", "list"],
    summary: "list stream applications",
    load: async () => (await import("./streams-list.js")).streamsListCommand,
  },
  {
    path: ["streams", "describe"],
    summary: "show an application's topics, stores and lag",
    load: async () => (await import("./streams-describe.js")).streamsDescribeCommand,
  },
  {
    path: ["streams", "reset"],
    summary: "delete the state and the offsets of a stopped application",
    load: async () => (await import("./streams-reset.js")).streamsResetCommand,
  },
];
