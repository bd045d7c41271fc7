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

/** Returns the plan's text for a dialog, and whether the dialog's action must still wait for it. */
export function usePlannedRemoval(removal: Removal | undefined): {
  readonly isPending: boolean;
  readonly text: JSX.Element | null;
} {
  const key = JSON.stringify(removal);
  const { data, error } = usePolling(
    async () => ({ key, plan: removal && (await planOf(removal)) }),
    0,
    key ?? "",
  );
  if (removal === undefined) {
    return { isPending: false, text: null };
  }
  if (data?.key === key && data.plan !== undefined) {
    return { isPending: false, text: <PlanText plan={data.plan} /> };
  }
  return error === undefined
    ? { isPending: true, text: <p class="quiet">Checking what this affects…</p> }
    : { isPending: false, text: <Problem error={error} /> };
}

export const PlannedRemoval = ({ removal }: { readonly removal: Removal }): JSX.Element | null =>
  usePlannedRemoval(removal).text;
