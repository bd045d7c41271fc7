// The catalogue's entries for `millrace log`.

import type { CatalogueEntry } from "../../catalogue-entry.js";

export const logEntries: readonly CatalogueEntry[] = [
  {
    path: ["log", "dump"],
    summary: "show what is in a segment, index, snapshot or commit journal file",
    load: async () => (await import("./log-dump.js")).logDumpCommand,
  },
  {
    path: ["log", "verify"],
    summary: "check every batch, index and snapshot of a data directory; exit code 1 when damaged",
    load: async () => (await import("./log-verify.js")).logVerifyCommand,
  },
  {
    path: ["log", "repair"],
    summary: "set corrupt ranges aside and end the quarantine; offsets stay",
    load: async () => (await import("./log-repair.js")).logRepairCommand,
  },
  {
    path: ["log", "resend"],
    summary: "send the records that a broker has set aside to their partition again",
    load: async () => (await import("./log-resend.js")).logResendCommand,
  },
];
