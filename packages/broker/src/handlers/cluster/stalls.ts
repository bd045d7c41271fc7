// Another broker reports its background work that keeps failing.

import type { NativeOperation } from "../base/handler.js";

export const reportStalls: NativeOperation<"reportStalls"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle(broker, { nodeId, stalls }) {
    broker.stalls.receive(nodeId, stalls);
    return { body: {} };
  },
};
