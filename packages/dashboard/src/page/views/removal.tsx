// Shows what an action would remove. The command line shows the same plan.

import type { JSX } from "preact";
import { cluster } from "../data/cluster.js";
import { usePolling } from "../data/polling.js";
import type { Removal, RemovalPlan } from "../data/shared.js";
import { Problem } from "../ui/bits.js";

export async function planOf(removal: Removal): Promise<RemovalPlan> {
  const { planRemoval } = await import("../data/removal.js");
  return planRemoval(cluster(), removal);
}

export const PlanText = ({ plan }: { readonly plan: RemovalPlan }): JSX.Element => (
  <Problem error={plan.lines.join(" ") || undefined} />
);

export function PlannedRemoval({ removal }: { readonly removal: Removal }): JSX.Element {
  const { data, error } = usePolling(() => planOf(removal), 0, JSON.stringify(removal));
  if (data !== undefined) {
    return <PlanText plan={data} />;
  }
  return error === undefined ? (
    <p class="quiet">Checking what this affects…</p>
  ) : (
    <Problem error={error} />
  );
}
