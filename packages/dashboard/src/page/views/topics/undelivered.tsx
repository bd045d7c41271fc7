// The records of a topic that a rule has kept from their readers, by reason.

import type { ClusterTraffic } from "millrace";
import type { JSX } from "preact";
import { count } from "../../data/format.js";

/** The reasons of `millrace_undelivered_records_total`, the most surprising first. */
const reasons = [
  ["differing_duplicate", "dropped for a used id, with another value"],
  ["expired", "skipped after their time to live"],
  ["duplicate", "dropped as repeats"],
  ["replaced", "replaced while delayed"],
  ["cancelled", "cancelled while delayed"],
  ["trimmed", "trimmed"],
  ["retention", "deleted by retention"],
  ["compacted", "compacted"],
] as const;

export function Undelivered({
  topic,
  nodes,
}: {
  readonly topic: string;
  readonly nodes: ClusterTraffic["nodes"];
}): JSX.Element | null {
  const rows = nodes.flatMap((node) => node?.undelivered ?? []).filter((it) => it.topic === topic);
  const parts = reasons.flatMap(([reason, text]) => {
    const records = rows.reduce((sum, row) => sum + (row.reason === reason ? row.records : 0), 0);
    return records === 0 ? [] : [`${count(records)} ${text}`];
  });
  return parts.length === 0 ? null : (
    <p class="quiet">Records removed since the brokers started: {parts.join("; ")}.</p>
  );
}
