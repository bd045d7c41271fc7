// The shutdown of all replicated state machines.

import type { Part, PartContext } from "./part.js";

export function shardsPart({ shards }: PartContext): Part {
  let closed = Promise.resolve();
  return {
    drain() {
      closed = shards.close();
    },
    close: (waitFor) => waitFor(closed, "the changes of coordinators were not written in time"),
  };
}
