// The catalogue's entries for `millrace tokens`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const tokensEntries: readonly CatalogueEntry[] = [
  {
    path: ["tokens", "create"],
    summary: "create a token for a web page or a program; it is printed this once",
    load: async () => (await import("./tokens.js")).tokensCreateCommand,
  },
  {
    path: ["tokens", "list"],
    summary: "list tokens with their owners and expiry",
    load: async () => (await import("./tokens.js")).tokensListCommand,
  },
  {
    path: ["tokens", "revoke"],
    summary: "revoke a token, and close its connections",
    load: async () => (await import("./tokens.js")).tokensRevokeCommand,
  },
];
