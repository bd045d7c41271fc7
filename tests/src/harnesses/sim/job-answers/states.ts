// The states that one search has met. Many orders share a state, so each rule is applied to it once.

import type { Jobs } from "./model.js";

/** Returns the possible jobs after a change: none if it cannot happen now, `jobs` if it changes nothing. */
export type Change = (jobs: Jobs) => Jobs[];

interface Effect {
  /** The change may leave the jobs alone. */
  readonly isIdle: boolean;
  readonly others: readonly State[];
}

export interface State {
  readonly jobs: Jobs;
  readonly number: number;
  readonly effects: Map<Change, Effect>;
}

export class States {
  readonly #isPossible: (jobs: Jobs) => boolean;
  readonly #states = new Map<string, State>();

  constructor(isPossible: (jobs: Jobs) => boolean) {
    this.#isPossible = isPossible;
  }

  of(jobs: Jobs): State {
    const key = keyOf(jobs);
    const state = this.#states.get(key) ?? { jobs, number: this.#states.size, effects: new Map() };
    this.#states.set(key, state);
    return state;
  }

  effectOf(change: Change, { effects, jobs }: State): Effect {
    let effect = effects.get(change);
    if (effect === undefined) {
      const results = change(jobs);
      const changed = results.filter((it) => it !== jobs && this.#isPossible(it));
      effect = { isIdle: results.includes(jobs), others: changed.map((it) => this.of(it)) };
      effects.set(change, effect);
    }
    return effect;
  }
}

/** The log fixes the order within a partition, so only a job's place among the delayed ones counts. */
function keyOf(jobs: Jobs): string {
  let place = 0;
  return jobs
    .filter(({ state, waits }) => state !== "dropped" || waits.length > 0)
    .map(({ name, partition, state, waits }) => {
      place += Number(partition === undefined);
      return `${name}${state}${place}/${waits.join()}`;
    })
    .sort()
    .join();
}
