// The catalogue's entries for `millrace users`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const usersEntries: readonly CatalogueEntry[] = [
  {
    path: ["users", "list"],
    summary: "list users",
    load: async () => (await import("./users.js")).usersListCommand,
  },
  {
    path: ["users", "create"],
    summary: "create a user; the password is typed, or read from standard input",
    load: async () => (await import("./users.js")).usersCreateCommand,
  },
  {
    path: ["users", "password"],
    summary: "change a user's password; connections with the old one are closed",
    load: async () => (await import("./users.js")).usersPasswordCommand,
  },
  {
    path: ["users", "delete"],
    summary: "delete a user, and close its connections",
    load: async () => (await import("./users.js")).usersDeleteCommand,
  },
];
