// Keeps a transaction open while its records advance on a slow connection. A client that has stopped or
// is frozen renews nothing, so it holds up readers for one timeout at most.

import type { ClusterPort } from "../cluster-port.js";

const RENEWALS_PER_TIMEOUT = 5;

/** Known to its coordinator; it writes one transaction at a time. */
export interface Identity {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly timeoutMs: number;
}

/** Returns the function to call whenever the transaction's records have advanced. */
export function renewalOf(
  client: ClusterPort,
  { producerEpoch, producerId, timeoutMs }: Identity,
): () => void {
  const { clock } = client.runtime;
  let renewedAtMs = clock.monotonicMs();
  return () => {
    const nowMs = clock.monotonicMs();
    if (nowMs - renewedAtMs >= timeoutMs / RENEWALS_PER_TIMEOUT) {
      renewedAtMs = nowMs;
      // If all renewals fail, the commit reports the timeout.
      client.request("any", "renewTxn", { producerId, producerEpoch }).catch(() => undefined);
    }
  };
}
