// The state of every feature. `list.ts` does not compile while a feature lacks its line here.

import type { FeatureState, NoStep } from "./feature-state.js";
import { queuesState } from "./queues/state.js";
import { registryState } from "./registry/state.js";
import { schedulingState } from "./scheduling/state.js";

export const states = {
  registry: registryState,
  scheduling: schedulingState,
  queues: queuesState,
  holds: { because: "they follow from the groups' positions, and their ends are in the metadata" },
  work: { because: "its figures follow from the groups and the logs" },
  keys: { because: "a version follows from its record, and each replica builds its own index" },
  httpApi: { because: "its cursors stay with the clients, and a topic's history checks them" },
  mirrors: { because: "a mirror belongs to one cluster, so a restore drops it" },
  objectStorage: { because: "each cluster has its own backups and tiers" },
  balancing: { because: "its plans concern the brokers of one cluster" },
} satisfies Record<string, FeatureState | NoStep>;

const isWork = <T extends object>(declared: T): declared is Exclude<T, NoStep> =>
  !("because" in declared);

/** Returns the features' steps for one case, in the order of the list. */
export const stepsOf = <Case extends keyof FeatureState>(
  name: Case,
): Exclude<FeatureState[Case], NoStep>[] =>
  Object.values<FeatureState | NoStep>(states)
    .filter(isWork)
    .map((state) => state[name])
    .filter(isWork);
