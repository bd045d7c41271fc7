// The catalogue's entries for `millrace groups`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const groupsEntries: readonly CatalogueEntry[] = [
  {
    path: ["groups", "list"],
    summary: "list consumer groups",
    load: async () => (await import("./groups-list.js")).groupsListCommand,
  },
  {
    path: ["groups", "describe"],
    summary: "show a group's members, offsets and lag",
    load: async () => (await import("./groups-describe.js")).groupsDescribeCommand,
  },
  {
    path: ["groups", "reset-offsets"],
    summary: "reset the committed offsets of a group without members",
    load: async () => (await import("./groups-reset-offsets.js")).groupsResetOffsetsCommand,
  },
  {
    path: ["groups", "remove-members"],
    summary: "take members out of a group, so that others get their partitions",
    load: async () => (await import("./groups-remove-members.js")).groupsRemoveMembersCommand,
  },
  {
    path: ["groups", "delete"],
    summary: "delete a group without members, and its offsets",
    load: async () => (await import("./groups-delete.js")).groupsDeleteCommand,
  },
];
