// The catalogue's entries for `millrace mirrors`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const mirrorsEntries: readonly CatalogueEntry[] = [
  {
    path: ["mirrors", "create"],
    summary: "copy topics from another cluster, or to Apache Kafka",
    load: async () => (await import("./mirrors-create.js")).mirrorsCreateCommand,
  },
  {
    path: ["mirrors", "list"],
    summary: "list mirrors with their state, lag and problems",
    load: async () => (await import("./mirrors-list.js")).mirrorsListCommand,
  },
  {
    path: ["mirrors", "alter"],
    summary: "change a mirror's credentials, its bandwidth limit, or what it copies",
    load: async () => (await import("./mirrors-change.js")).mirrorsAlterCommand,
  },
  {
    path: ["mirrors", "pause"],
    summary: "stop copying; the topics stay read-only",
    load: async () => (await import("./mirrors-change.js")).mirrorsPauseCommand,
  },
  {
    path: ["mirrors", "resume"],
    summary: "continue a mirror, or cancel its planned promotion",
    load: async () => (await import("./mirrors-change.js")).mirrorsResumeCommand,
  },
  {
    path: ["mirrors", "promote"],
    summary: "make a mirror's topics writable",
    load: async () => (await import("./mirrors-promote.js")).mirrorsPromoteCommand,
  },
  {
    path: ["mirrors", "reverse"],
    summary: "make the old source follow its promoted mirror",
    load: async () => (await import("./mirrors-reverse.js")).mirrorsReverseCommand,
  },
  {
    path: ["mirrors", "delete"],
    summary: "delete a mirror; its topics stay and become writable",
    load: async () => (await import("./mirrors-change.js")).mirrorsDeleteCommand,
  },
];
