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

export function GroupState({ state, stall }: Pick<GroupHealth, "state" | "stall">): JSX.Element {
  return stall === null ? (
    <State tone={tones[state as keyof typeof tones] ?? "plain"}>
      {state === "empty" ? "no members" : state}
    </State>
  ) : (
    <State tone="warn">{stallTexts[stall]}</State>
  );
}
