// Consumer groups and transactions: their metrics, and the shutdown of their coordinators.

import { GroupAges } from "../coordinators/group-ages.js";
import type { MetricsText } from "../monitoring/metrics-text.js";
import type { Part, PartContext } from "./part.js";

/** The metrics of one consumer group. */
interface GroupFigures {
  readonly groupId: string;
  readonly state: string;
  readonly memberCount: number;
  readonly epoch: number;
  /** Partitions that `topics` does not cover, because this node has no replica of them. */
  readonly omittedPartitions?: number;
  readonly topics: readonly {
    readonly topic: string;
    readonly records: number;
    /** The age of the oldest of them; undefined if unknown. */
    readonly ageMs: number | undefined;
  }[];
}

const groupStates = ["empty", "assigning", "reconciling", "stable"] as const;

export function groupsPart(broker: PartContext): Part {
  const ages = new GroupAges();
  return {
    metrics: async (text) => {
      addGroups(text, await ages.figures(broker));
      text.add("millrace_transactions_timed_out_total", broker.groups.timedOutTransactions);
    },
    drain: () => broker.groups.close(),
  };
}

function addGroups(text: MetricsText, groups: Iterable<GroupFigures>): void {
  const all = [...groups];
  for (const state of groupStates) {
    text.add("millrace_groups", all.filter((group) => group.state === state).length, { state });
  }
  for (const { groupId: group, memberCount } of all) {
    text.add("millrace_group_members", memberCount, { group });
  }
  for (const { epoch, groupId: group } of all) {
    text.add("millrace_group_rebalances_total", epoch, { group });
  }
  for (const { groupId: group, omittedPartitions = 0 } of all) {
    text.add("millrace_group_lag_omitted_partitions", omittedPartitions, { group });
  }
  const lags = all.flatMap(({ groupId: group, topics }) =>
    topics.map(({ ageMs, records, topic }) => ({ labels: { group, topic }, ageMs, records })),
  );
  for (const { labels, records } of lags) {
    text.add("millrace_group_lag_records", records, labels);
  }
  for (const { ageMs, labels } of lags) {
    if (ageMs !== undefined) {
      text.add("millrace_group_lag_seconds", ageMs / 1000, labels);
    }
  }
}
