// The catalogue's entries for `millrace schemas`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const schemasEntries: readonly CatalogueEntry[] = [
  {
    path: ["schemas", "list"],
    summary: "list subjects, or the versions of one",
    load: async () => (await import("./schemas-read.js")).schemasListCommand,
  },
  {
    path: ["schemas", "get"],
    summary: "print a schema",
    load: async () => (await import("./schemas-read.js")).schemasGetCommand,
  },
  {
    path: ["schemas", "register"],
    summary: "add a schema to a subject",
    load: async () => (await import("./schemas-register.js")).schemasRegisterCommand,
  },
  {
    path: ["schemas", "check"],
    summary: "check a schema's compatibility; exit code 1 if it fails",
    load: async () => (await import("./schemas-register.js")).schemasCheckCommand,
  },
  {
    path: ["schemas", "config"],
    summary: "show or set a compatibility level",
    load: async () => (await import("./schemas-config.js")).schemasConfigCommand,
  },
  {
    path: ["schemas", "delete"],
    summary: "delete a subject, or one version",
    load: async () => (await import("./schemas-delete.js")).schemasDeleteCommand,
  },
];
