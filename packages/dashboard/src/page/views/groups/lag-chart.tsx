// The lag of the groups that are furthest behind, since the page was opened.

import type { JSX } from "preact";
import { short } from "../../data/format.js";
import { LAG_INTERVAL_SECONDS, LAG_POINTS, lagHistory } from "../../data/lag-history.js";
import type { GroupHealth } from "../../data/shared.js";
import { Chart } from "../../ui/chart.js";

/** A chart has this many colours. */
const LINES = 3;

export const byLag = (groups: readonly GroupHealth[]): readonly GroupHealth[] =>
  groups.toSorted((one, other) => (other.lag ?? -1) - (one.lag ?? -1));

export function LagChart({
  groups,
}: {
  readonly groups: readonly GroupHealth[];
}): JSX.Element | null {
  const endMs = Date.now();
  const lines = byLag(groups)
    .slice(0, LINES)
    .map(({ groupId }) => ({ name: groupId, values: lagHistory.series(groupId, endMs) }));
  return lines.length === 0 ? null : (
    <Chart
      title="Lag in records, while this page is open"
      lines={lines}
      endMs={endMs}
      points={LAG_POINTS}
      intervalSeconds={LAG_INTERVAL_SECONDS}
      format={short}
    />
  );
}
