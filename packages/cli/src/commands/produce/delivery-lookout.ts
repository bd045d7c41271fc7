// Reports why `millrace produce` waits: the producer's failed attempts, or else a broker that does
// not respond.

import type { Producer } from "@millrace/client-producer";
import type { Lookout } from "../../terminal/waiting.js";

export function watchDelivery(producer: Producer): Lookout {
  let acknowledged = 0;
  let quietSinceMs = performance.now();
  return () => {
    const { partitions, stalledMs: forMs } = producer.health();
    if (partitions[0] !== undefined) {
      const reasons = new Set(partitions.map(({ reason }) => reason));
      return { code: partitions[0].code, reason: [...reasons].join("; "), forMs };
    }
    const { batchesAcknowledged, requestsInFlight } = producer.metrics();
    const nowMs = performance.now();
    if (requestsInFlight === 0 || batchesAcknowledged !== acknowledged) {
      acknowledged = batchesAcknowledged;
      quietSinceMs = nowMs;
      return undefined;
    }
    const reason = "the broker has not responded yet";
    return { code: "REQUEST_TIMED_OUT", reason, forMs: nowMs - quietSinceMs };
  };
}
