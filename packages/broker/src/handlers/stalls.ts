// Another broker reports its background work that keeps failing.

import type { Handler } from "./handler.js";

export const reportStalls: Handler<"reportStalls"> = (broker, { nodeId, stalls }) => {
  broker.stalls.receive(nodeId, stalls);
  return { body: {} };
};
