// Runs the user's changes, and knows whether a reload would interrupt the user.

import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { queries } from "./polling.js";

/** The number of open dialogs, running actions and other things that a reload would end. */
export const holdCount = signal(0);

function hold(): () => void {
  holdCount.value += 1;
  return () => {
    holdCount.value -= 1;
  };
}

/** Keeps the page from reloading by itself while the component is shown. */
export const useHold = (): void => useEffect(hold, []);

/** Runs a change, and then renews all data on the page: a failed change may have had effects too. */
export async function act<T>(change: () => Promise<T>): Promise<T> {
  const release = hold();
  try {
    return await change();
  } finally {
    release();
    void queries.invalidateQueries();
  }
}
