// Nodes that this broker did not let in, and why. Their own logs say it, too, but an operator looks
// at the cluster first.

import { isMillraceError } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import { setNewest } from "../util/set-newest.js";

/** A node that is started again and again is refused again. */
const REMEMBERED_MS = 300_000;
/** Anybody may try. */
const REMEMBERED_MAX = 10;
/**
 * The refusals that waiting does not resolve, with their remedies; undefined when the error has
 * one.
 */
const refusals: ReadonlyMap<string, string | undefined> = new Map([
  ["DUPLICATE_BROKER_REGISTRATION", undefined],
  [
    "INCONSISTENT_CLUSTER_ID",
    "it belongs to another cluster. Start it with an empty data directory if it shall join this one, or else with another --join",
  ],
  [
    "SASL_AUTHENTICATION_FAILED",
    "it has another secret. Start it again with this cluster's, by --cluster-secret-file or MILLRACE_CLUSTER_SECRET",
  ],
  ["UNSUPPORTED_VERSION", undefined],
]);

/** Each of its connections has another port. */
export const nodeAt = (remoteAddress: string): string =>
  `The node at ${remoteAddress.replace(/:\d+$/, "")}`;

export class RefusedNodes {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #refused = new Map<string, { readonly text: string; readonly untilMs: number }>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  /** For people, with what to do. */
  get reasons(): readonly string[] {
    const nowMs = this.#clock.monotonicMs();
    return [...this.#refused.values()].flatMap(({ text, untilMs }) =>
      nowMs < untilMs ? text : [],
    );
  }

  letIn(place: string): void {
    this.#refused.delete(place);
  }

  /** `name`: as a sentence begins with it. `place`: as `letIn` will get it. */
  refused(name: string, error: unknown, place: string = name): void {
    if (!isMillraceError(error) || !refusals.has(error.code)) {
      return;
    }
    const reason = refusals.get(error.code) ?? error.reason;
    const text = `${name} was refused: ${reason}.`;
    const value = { text, untilMs: this.#clock.monotonicMs() + REMEMBERED_MS };
    setNewest(this.#refused, { key: place, value, max: REMEMBERED_MAX });
  }
}
