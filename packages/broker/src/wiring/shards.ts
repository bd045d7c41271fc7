// The shutdown of all replicated state machines.

import type { Feature, FeatureContext } from "./feature.js";

export function shardsFeature({ shards }: FeatureContext): Feature {
  let closed = Promise.resolve();
  return {
    drain() {
      closed = shards.close();
    },
    close: (waitFor) => waitFor(closed, "the changes of coordinators were not written in time"),
  };
}
