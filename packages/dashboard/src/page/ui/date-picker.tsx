// The browser's own calendar, as an icon beside a field in which a time can also be typed.

import type { JSX } from "preact";
import { wallClock } from "../data/format.js";

export function DatePicker({
  label = "Pick a date and time",
  atMs,
  onPick,
}: {
  readonly label?: string;
  /** The moment that the calendar opens at; undefined: now. */
  readonly atMs: number | undefined;
  /** Gets the choice as text, in the zone that the page displays. */
  readonly onPick: (text: string) => void;
}): JSX.Element {
  return (
    <input
      type="datetime-local"
      class="date-picker"
      aria-label={label}
      title={label}
      value={atMs === undefined ? "" : wallClock(atMs)}
      onChange={({ currentTarget: { value } }) => {
        if (value !== "") {
          onPick(value.replace("T", " "));
        }
      }}
    />
  );
}
