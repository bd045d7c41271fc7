// The catalogue's entries for `millrace completion`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const completionEntries: readonly CatalogueEntry[] = [
  {
    path: ["completion"],
    summary: "print the script that completes commands in bash, zsh or fish",
    load: async () => (await import("./completion.js")).completionCommand,
  },
  {
    path: ["complete"],
    summary: "the words that may follow; what the completion scripts call",
    isHidden: true,
    load: async () => (await import("./completion.js")).completeCommand,
  },
];
