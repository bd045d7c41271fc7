// Consumer groups and transactions: the watch over their memory, and the shutdown of their coordinators.

import type { Part, PartContext } from "./part.js";

export function groupsPart(broker: PartContext): Part {
  return {
    timers: [
      { name: "memory of groups", intervalMs: 300_000, run: () => broker.groups.reportCrowding() },
    ],
    metrics: (text) =>
      text.add("millrace_transactions_timed_out_total", broker.groups.timedOutTransactions),
    drain: () => broker.groups.close(),
  };
}
