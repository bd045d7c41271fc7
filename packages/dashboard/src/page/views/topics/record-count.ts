// The number of a topic's records, marked where it is only an upper bound.

import type { ClusterTraffic, TopicTraffic } from "millrace";
import { useRef } from "preact/hooks";
import { isRefusal } from "../../data/errors.js";
import { usePolling } from "../../data/polling.js";
import { clusterWatch } from "../../data/stats.js";

/** Returns "≤ " for a compacted topic, and for one whose transactions are not counted yet. */
export function boundOf(
  { cleanupPolicy, name, records }: TopicTraffic,
  nodes: ClusterTraffic["nodes"],
): string {
  const isEstimate = nodes.some((node) => node?.estimatedTopics?.includes(name) === true);
  return records > 0 && (isEstimate || cleanupPolicy.includes("compact")) ? "≤ " : "";
}

/** Polls the topics' statistics. A refusal ends that, because each one enters the audit log. */
export function useTopicStats(): ClusterTraffic | undefined {
  const isRefused = useRef(false);
  const { data, error } = usePolling(
    async () => (isRefused.current ? undefined : await clusterWatch.read({ include: ["topics"] })),
    5_000,
  );
  isRefused.current ||= isRefusal(error);
  return data;
}
