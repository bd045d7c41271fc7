// Another broker reports its background work that keeps failing.

import type { Needs } from "../../broker-services.js";
import type { NativeOperation } from "../base/handler.js";

type Services = Needs<"stalls">;

export const reportStalls: NativeOperation<"reportStalls", Services> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle(broker, { loading = [], nodeId, stalls }) {
    broker.stalls.receive({ loading, nodeId, stalls });
    return { body: {} };
  },
};
