// The catalogue's entries for `millrace dead`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const deadEntries: readonly CatalogueEntry[] = [
  {
    path: ["dead", "list"],
    summary: "list the records of a dead-letter topic by cause",
    load: async () => (await import("./dead-list.js")).deadListCommand,
  },
  {
    path: ["dead", "replay"],
    summary: "send dead letters back to their source topics",
    load: async () => (await import("./dead-replay.js")).deadReplayCommand,
  },
  {
    path: ["dead", "drop"],
    summary: "mark dead letters as done, without sending them",
    load: async () => (await import("./dead-drop.js")).deadDropCommand,
  },
];
