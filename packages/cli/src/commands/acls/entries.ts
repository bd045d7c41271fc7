// The catalogue's entries for `millrace acls`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const aclsEntries: readonly CatalogueEntry[] = [
  {
    path: ["acls", "list"],
    summary: "list ACLs, and whether they are enforced",
    load: async () => (await import("./acls.js")).aclsListCommand,
  },
  {
    path: ["acls", "add"],
    summary: "let a user do something, or deny it",
    load: async () => (await import("./acls.js")).aclsAddCommand,
  },
  {
    path: ["acls", "remove"],
    summary: "delete ACLs",
    load: async () => (await import("./acls.js")).aclsRemoveCommand,
  },
  {
    path: ["acls", "check"],
    summary: "whether a user may do something, and why",
    load: async () => (await import("./acls.js")).aclsCheckCommand,
  },
  {
    path: ["acls", "enforce"],
    summary: "turn ACL enforcement on or off",
    load: async () => (await import("./acls.js")).aclsEnforceCommand,
  },
];
