// A leader's memory for conditional appends. Finding a key's version takes reads, during which other
// batches are appended. An `Observation` shows whether one of them had the key, so the final check
// and the append are one synchronous step. The versions of recent appends are cached, and save
// those reads. Keys and append ids appear here as their hashes in the name index. Pure.

import { nameKinds } from "@millrace/protocol";
import { kindOf, type PendingNames } from "@millrace/storage";

/** All partitions together cache this many versions in one generation, and keep two generations. */
const GENERATION_VERSIONS = 100_000;

/** A `Map` is much quicker with small integers. Two names with one slot only cause another check. */
const slotOf = (hash: number): number => hash >> 2;

export class Observation {
  /** The appended batches with the name since the observation began. A reset makes it infinite. */
  changes = 0;
  readonly slot: number;

  constructor(hash: number) {
    this.slot = slotOf(hash);
  }
}

/** Bounds the cached versions of a broker. */
export class VersionBudget {
  readonly #users = new Set<KeyHeads>();
  #count = 0;

  spend(user: KeyHeads): void {
    if (++this.#count > GENERATION_VERSIONS) {
      this.#count = 0;
      for (const heads of this.#users) {
        if (!heads.age()) {
          this.#users.delete(heads);
        }
      }
    }
    this.#users.add(user);
  }
}

export class KeyHeads {
  readonly #budget: VersionBudget;
  readonly #observations = new Map<number, Set<Observation>>();
  /** null: the key has changed. Its entry stays, so that its next version spends no budget. */
  #young = new Map<number, string | null>();
  #old = new Map<number, string | null>();

  constructor(budget: VersionBudget) {
    this.#budget = budget;
  }

  observe(hash: number): Observation {
    const observation = new Observation(hash);
    const { slot } = observation;
    this.#observations.set(slot, (this.#observations.get(slot) ?? new Set()).add(observation));
    return observation;
  }

  end(observation: Observation): void {
    const others = this.#observations.get(observation.slot);
    if (others?.delete(observation) === true && others.size === 0) {
      this.#observations.delete(observation.slot);
    }
  }

  /** Returns the cached version in the key's slot. If that is another key's, the version shows it. */
  versionOf(hash: number): string | undefined {
    const slot = slotOf(hash);
    return this.#young.get(slot) ?? this.#old.get(slot) ?? undefined;
  }

  /** @param version that of a committed record, behind which the log has none with this hash */
  cache(hash: number, version: string): void {
    const slot = slotOf(hash);
    if (!this.#young.has(slot)) {
      this.#budget.spend(this);
    }
    this.#young.set(slot, version);
  }

  noteAppended(names: PendingNames): void {
    if (this.#observations.size + this.#young.size + this.#old.size === 0) {
      return;
    }
    const observed = new Set<Set<Observation>>();
    for (let place = 0; place < names.count; place++) {
      const hash = names.hashAt(place);
      const slot = slotOf(hash);
      if (kindOf(hash) === nameKinds.key) {
        this.#forget(slot);
      }
      const observations = this.#observations.get(slot);
      if (observations !== undefined) {
        observed.add(observations);
      }
    }
    for (const observations of observed) {
      for (const observation of observations) {
        observation.changes += 1;
      }
    }
  }

  #forget(slot: number): void {
    this.#old.delete(slot);
    if (this.#young.has(slot)) {
      this.#young.set(slot, null);
    }
  }

  /** Treats every key as changed, because the log changes in another way than by a producer. */
  reset(): void {
    this.#young.clear();
    this.#old.clear();
    for (const observations of this.#observations.values()) {
      for (const observation of observations) {
        observation.changes = Number.POSITIVE_INFINITY;
      }
    }
  }

  /** Drops the older generation, and returns whether versions are left. */
  age(): boolean {
    this.#old = this.#young;
    this.#young = new Map();
    return this.#old.size > 0;
  }
}
