// The group state, which the overview also shows before the list of groups is loaded.

import type { JSX } from "preact";
import type { GroupHealth } from "../../data/shared.js";
import { State } from "../../ui/bits.js";

const tones = { stable: "good", empty: "plain", assigning: "warn", reconciling: "warn" } as const;

const stallTexts = {
  "no-members": "stalled: no members",
  "no-progress": "stalled",
  "ended-hold": "stalled: its hold has ended",
  "missing-topic": "stalled: a topic is missing",
} as const;

export function GroupState({
  deleted,
  state,
  stall,
}: Pick<GroupHealth, "state" | "stall"> & { readonly deleted?: number | undefined }): JSX.Element {
  if (stall === null && deleted) {
    return <State tone="warn">lost records</State>;
  }
  return stall === null ? (
    <State tone={tones[state as keyof typeof tones] ?? "plain"}>
      {state === "empty" ? "no members" : state}
    </State>
  ) : (
    <State tone="warn">{stallTexts[stall]}</State>
  );
}
