// The catalogue's entries for `millrace topics`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const topicsEntries: readonly CatalogueEntry[] = [
  {
    path: ["topics", "create"],
    summary: "create topics",
    load: async () => (await import("./topics-create.js")).topicsCreateCommand,
  },
  {
    path: ["topics", "list"],
    summary: "list topics",
    load: async () => (await import("./topics-list.js")).topicsListCommand,
  },
  {
    path: ["topics", "describe"],
    summary: "show topics with their partitions, offsets and sizes",
    load: async () => (await import("./topics-describe.js")).topicsDescribeCommand,
  },
  {
    path: ["topics", "alter"],
    summary: "change a topic's configuration; what is not named stays",
    load: async () => (await import("./topics-alter.js")).topicsAlterCommand,
  },
  {
    path: ["topics", "role"],
    summary: "show, set or clear what a topic is for, such as dead letters",
    load: async () => (await import("./topics-role.js")).topicsRoleCommand,
  },
  {
    path: ["topics", "add-partitions"],
    summary: "give a topic more partitions; keyed records may go elsewhere from then on",
    load: async () => (await import("./topics-add-partitions.js")).topicsAddPartitionsCommand,
  },
  {
    path: ["topics", "trim"],
    summary: "permanently delete a partition's oldest records",
    load: async () => (await import("./topics-trim.js")).topicsTrimCommand,
  },
  {
    path: ["topics", "delete"],
    summary: "permanently delete topics and all their records",
    load: async () => (await import("./topics-delete.js")).topicsDeleteCommand,
  },
  {
    path: ["topics", "restore"],
    summary: "bring a topic back from the cluster's backups, with its groups' positions",
    load: async () => (await import("./topics-restore.js")).topicsRestoreCommand,
  },
];
