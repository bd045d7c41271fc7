// A linearizability check for the jobs of one id. It follows all orders in which the steps can have
// taken effect, each at one moment of its period, and fails when no order is left.

import type { Jobs } from "./model.js";
import { type Change, type State, States } from "./states.js";

const ORDERS_MAX = 1_000_000;

export interface Period {
  readonly fromMs: number;
  readonly toMs: number;
}

export interface Step extends Period {
  readonly text: string;
  /** A call that has failed may have had no effect. */
  readonly isOptional?: boolean;
  /** The step before it in the list must take effect first. */
  readonly isSecond?: boolean;
  /**
   * The only moment that is tried for the step while it changes nothing, which keeps the search small.
   * An answer is explained by the first such moment, and a timer can still act until its last.
   */
  readonly idleAt?: "first" | "last" | undefined;
  readonly apply: Change;
}

/** All states that the jobs can have had in a period. */
export interface Stretch extends Period {
  readonly states: readonly Jobs[];
}

interface Order {
  readonly state: State;
  /** The steps that have begun, and have not taken effect. */
  readonly open: readonly number[];
}

export interface Verdict {
  readonly stretches: readonly Stretch[];
  /** The first step that no order explains. The last stretch has the states before its end. */
  readonly unexplained?: Step;
}

export interface Rules {
  /** Returns the changes that need no step. */
  readonly unseen: (jobs: Jobs) => Jobs[];
  readonly isPossible: (jobs: Jobs) => boolean;
}

export function search(steps: readonly Step[], rules: Rules): Verdict {
  const borders = [
    ...steps.map(({ fromMs }, index) => ({ atMs: fromMs, index, isEnd: false })),
    ...steps.map(({ toMs }, index) => ({ atMs: toMs, index, isEnd: true })),
  ].sort((one, other) => one.atMs - other.atMs);
  const stretches: Stretch[] = [];
  const states = new States(rules.isPossible);
  let orders: Order[] = [{ state: states.of([]), open: [] }];
  let fromMs = 0;
  for (const { atMs, index, isEnd } of borders) {
    const step = steps[index] as Step;
    orders = extended(orders, steps, states, rules.unseen);
    stretches.push({
      fromMs,
      toMs: atMs,
      states: [...new Set(orders.map(({ state }) => state.jobs))],
    });
    fromMs = atMs;
    const mayEnd = ({ open, state }: Order): boolean =>
      !open.includes(index) ||
      step.isOptional === true ||
      states.effectOf(step.apply, state).isIdle;
    orders = isEnd
      ? orders.filter(mayEnd).map(({ state, open }) => ({ state, open: without(open, index) }))
      : orders.map(({ state, open }) => ({ state, open: [...open, index] }));
    if (orders.length === 0) {
      return { stretches, unexplained: step };
    }
  }
  return { stretches };
}

const without = (list: readonly number[], item: number): number[] =>
  list.filter((it) => it !== item);

export const describe = (jobs: Jobs): string =>
  jobs
    .map(({ name, partition, state }) => `${name} ${state} in ${partition ?? "the delay log"}`)
    .join(", ");

/** Returns the orders, and all that follow from them without the end of a step. */
function extended(
  orders: readonly Order[],
  steps: readonly Step[],
  states: States,
  unseen: Change,
): Order[] {
  const all = new Map<string, Order>();
  const note = (state: State, begun: readonly number[]): void => {
    const open: number[] = [];
    for (const index of begun) {
      const step = steps[index] as Step;
      const isBlocked = step.isSecond === true && open.includes(index - 1);
      if (isBlocked || step.idleAt !== "first" || !states.effectOf(step.apply, state).isIdle) {
        open.push(index);
      }
    }
    all.set(`${state.number} ${String.fromCharCode(...open)}`, { state, open });
  };
  for (const { state, open } of orders) {
    note(state, open);
  }
  // The iterator also visits the entries that are added meanwhile.
  for (const { state, open } of all.values()) {
    if (all.size > ORDERS_MAX) {
      const texts = orders[0]?.open.map((index) => steps[index]?.text);
      throw new Error(`too many orders to judge ${describe(state.jobs)}, in ${texts?.join("; ")}`);
    }
    for (const next of states.effectOf(unseen, state).others) {
      note(next, open);
    }
    for (const index of open.filter((it) => !(steps[it]?.isSecond && open.includes(it - 1)))) {
      const { apply, idleAt } = steps[index] as Step;
      const { isIdle, others } = states.effectOf(apply, state);
      for (const next of isIdle && idleAt === undefined ? [state, ...others] : others) {
        note(next, without(open, index));
      }
    }
  }
  return [...all.values()];
}
