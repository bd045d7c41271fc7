// The catalogue's entries for `millrace transactions`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const transactionsEntries: readonly CatalogueEntry[] = [
  {
    path: ["transactions", "list"],
    summary: "list transactions that are open, the oldest first",
    load: async () => (await import("./transactions.js")).transactionsListCommand,
  },
  {
    path: ["transactions", "describe"],
    summary: "show a transaction's owner, and the partitions that it blocks",
    load: async () => (await import("./transactions.js")).transactionsDescribeCommand,
  },
  {
    path: ["transactions", "abort"],
    summary: "abort a transaction, which unblocks its consumers",
    load: async () => (await import("./transactions.js")).transactionsAbortCommand,
  },
];
