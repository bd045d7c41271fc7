// The catalogue's entries for `millrace profile`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const profileEntries: readonly CatalogueEntry[] = [
  {
    path: ["profile", "list"],
    summary: "list profiles",
    load: async () => (await import("./profile.js")).profileListCommand,
  },
  {
    path: ["profile", "show"],
    summary: "show a profile's settings",
    load: async () => (await import("./profile.js")).profileShowCommand,
  },
  {
    path: ["profile", "set"],
    summary: "create a profile or change its values; an empty value removes one",
    load: async () => (await import("./profile.js")).profileSetCommand,
  },
  {
    path: ["profile", "use"],
    summary: "take defaults from this profile from now on",
    load: async () => (await import("./profile.js")).profileUseCommand,
  },
  {
    path: ["profile", "delete"],
    summary: "delete a profile",
    load: async () => (await import("./profile.js")).profileDeleteCommand,
  },
];
