// A shard's runtime for tests: the model clock and seeded randomness.

import type { ShardRuntime } from "@millrace/coordinator";
import { crc32c, type Random, silentLogger } from "@millrace/runtime";
import { ModelClock } from "./model-clock.js";

export interface ModelRuntime {
  readonly clock: ModelClock;
  readonly random: Random;
  readonly compute: ShardRuntime["compute"];
  readonly logger: ShardRuntime["logger"];
}

export function createModelRuntime(seed = 1): ModelRuntime {
  return {
    clock: new ModelClock(),
    random: seededRandom(seed),
    compute: { crc32c },
    logger: silentLogger,
  };
}

/** Numerical Recipes' linear congruential generator: enough for ids that differ. */
function seededRandom(seed: number): Random {
  let state = seed >>> 0;
  const next = (): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return state;
  };
  return {
    fill(target) {
      for (let index = 0; index < target.length; index++) {
        target[index] = next() >>> 24;
      }
      return target;
    },
    float: () => next() / 2 ** 32,
    below: (bound) => Math.floor((next() / 2 ** 32) * bound),
  };
}
