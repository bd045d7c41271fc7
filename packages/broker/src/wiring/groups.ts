// Consumer groups and transactions: their metrics, and the shutdown of their coordinators.

import { DEAD_LETTER_MARKS_PREFIX, marksSupersededLetters } from "@millrace/protocol";
import { type GroupAge, GroupAges } from "../coordinators/group-ages.js";
import type { MetricsText } from "../monitoring/metrics-text.js";
import { addVerdict } from "../monitoring/verdict-metric.js";
import type { Part, PartContext } from "./part.js";

const groupStates = ["empty", "assigning", "reconciling", "stable"] as const;

export function groupsPart(broker: PartContext): Part {
  const ages = new GroupAges(broker.runtime.clock);
  return {
    timers: [
      { name: "memory of groups", intervalMs: 300_000, run: () => broker.groups.reportCrowding() },
    ],
    metrics: async (text) => {
      addGroups(text, await ages.figures(broker));
      text.add("millrace_transactions_timed_out_total", broker.groups.timedOutTransactions);
    },
    drain: () => broker.groups.close(),
  };
}

function addGroups(text: MetricsText, all: readonly GroupAge[]): void {
  for (const state of groupStates) {
    text.add("millrace_groups", all.filter((group) => group.state === state).length, { state });
  }
  for (const { epoch, groupId: group, memberCount, omittedPartitions, topics, waits } of all) {
    addVerdict(text, group, waits);
    text.add("millrace_group_members", memberCount, { group });
    text.add("millrace_group_rebalances_total", epoch, { group });
    text.add("millrace_group_lag_omitted_partitions", omittedPartitions, { group });
    for (const { ageMs, records, topic, waitMs } of marksSupersededLetters(group) ? [] : topics) {
      text.add("millrace_group_lag_records", records, { group, topic });
      if (ageMs !== undefined) {
        text.add("millrace_group_lag_seconds", ageMs / 1000, { group, topic });
      }
      // Open letters wait for an operator, and have an alert of their own.
      if (waitMs !== undefined && !group.startsWith(DEAD_LETTER_MARKS_PREFIX)) {
        text.add("millrace_group_waiting_seconds", waitMs / 1000, { group, topic });
      }
    }
  }
}
