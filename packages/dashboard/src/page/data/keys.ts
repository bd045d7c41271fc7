// The keyboard: single letters outside of inputs, for those who did not switch them off (WCAG
// 2.1.4).

import { signal } from "@preact/signals";
import { stored } from "./stored.js";

export type Keys = Readonly<Record<string, readonly [meaning: string, run: () => void]>>;

export const areKeysOn = signal(stored("keys") !== "off");
const layers = new Set<Keys>();

/** These keys work until the returned function is called. */
export function keysOf(keys: Keys): () => void {
  layers.add(keys);
  return () => layers.delete(keys);
}

/** All that work now, for the list behind `?`. */
export const activeKeys = (): readonly (readonly [key: string, meaning: string])[] =>
  [...layers].flatMap((keys) =>
    Object.entries(keys).map(([key, [meaning]]) => [key, meaning] as const),
  );

const isTyping = (target: EventTarget | null): boolean =>
  target instanceof Element && target.closest("input, textarea, select") !== null;

/** The focus leaves a dialog when its button is disabled, and Esc must still close it. */
const isInDialog = (): boolean => document.querySelector("dialog[open]") !== null;

let isAfterG = false;

addEventListener("keydown", (event) => {
  const hasModifier = event.ctrlKey || event.metaKey || event.altKey;
  if (isTyping(event.target) || isInDialog() || hasModifier || !areKeysOn.value) {
    return;
  }
  const name = isAfterG ? `g ${event.key}` : event.key;
  isAfterG = event.key === "g" && !isAfterG;
  for (const keys of [...layers].reverse()) {
    const entry = keys[name];
    if (entry !== undefined) {
      event.preventDefault();
      entry[1]();
      return;
    }
  }
});
