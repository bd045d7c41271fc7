// The replicated state machine. Comparing schemas takes too long for a decision, so `Registry`
// plans each request beforehand, and the machine commits the plan if its basis still holds.

import type { StateMachine } from "@millrace/coordinator";
import type { Hashing } from "./fingerprint.js";
import { recordCodec } from "./record-codec.js";
import type { RegistryRecord } from "./records.js";
import { RegistryState } from "./registry-state.js";

export interface Commit {
  /** `RegistryState.rollbacks` when the planning began. */
  readonly rollbacks: number;
  /** Empty for a read, whose response also waits until all that it saw is committed. */
  readonly records: readonly RegistryRecord[];
}

/** The answer is false if the plan is stale and nothing was written. */
export const registryMachine = (
  hashing: Hashing,
): StateMachine<RegistryState, Commit, boolean, RegistryRecord> => ({
  notLeader: "NOT_COORDINATOR",
  codec: recordCodec(hashing),
  create: (store) => new RegistryState(store, hashing),
  decide: (state, { records, rollbacks }) =>
    rollbacks === state.rollbacks
      ? // Every prefix of a plan leaves a valid state, and a subject can exceed one batch.
        { answer: true, records, isDivisible: true }
      : { answer: false },
  apply: (state, record) => state.apply(record),
  lead: () => ({ answer: undefined }),
});
