// A drawn service, as its judge sees it. The service knows the truth, because it causes its own trouble.

import type { Simulation } from "@millrace/simulation";
import type { Millrace } from "millrace";

/** The name of the service's topic, and of its group or queue. */
export const NAME = "orders";

export interface Scene {
  readonly simulation: Simulation;
  /** The client that sends the load. */
  readonly client: Millrace;
  /** Returns the client of a further process. */
  readonly connect: () => Millrace;
  readonly pick: <Choice>(...choices: readonly Choice[]) => Choice;
  /** Returns the time of the wall clock. */
  nowMs(): number;
}

export interface Place {
  readonly partition: number;
  readonly offset: number;
}

export interface Service {
  readonly kind: string;
  /** All that was drawn. */
  readonly plan: object;
  readonly trouble: string | undefined;
  /** The kind of health's line for the trouble, and the words that it must have. */
  readonly expected: { readonly kind: string; readonly text: RegExp } | undefined;
  /** The kinds of lines that are true of the service without its trouble. */
  readonly notices: readonly string[];
  /** The time at which the trouble has begun. */
  troubledAtMs: number | undefined;
  /** The only record that health may name. */
  culprit: Place | undefined;
  handledCount: number;
  start(): Promise<void>;
  /** Follows the line's remedy. Resolves to the sound records that were never handled. */
  mend(line: string, run: (command: string) => Promise<string>): Promise<readonly string[]>;
}

export const never = (): Promise<never> => new Promise(() => {});

export const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Resolves to the sent items that have not been handled after a generous time. */
export async function missingAfterDrain(
  simulation: Simulation,
  sent: readonly string[],
  handled: ReadonlySet<string>,
): Promise<string[]> {
  const missing = (): string[] => sent.filter((item) => !handled.has(item));
  for (let waited = 0; waited < 120 && missing().length > 0; waited++) {
    await simulation.sleep(1_000);
  }
  return missing();
}
