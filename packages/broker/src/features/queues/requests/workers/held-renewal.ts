// Holds the response to a renewal for a moment. A worker whose handlers are all busy has no fetch,
// so this request is how it learns at once of a broken connection, of another leader or of a removal.

import type { Call } from "../../../../requests/operation.js";
import type { QueuePartition } from "../../delivery/queue-partition.js";
import type { QueueBroker } from "../../services.js";

const WAIT_MS_MAX = 1_000;
/** The worker counts on a renewal only when it has the response, so most of the lock must be left. */
const SHARE_OF_LOCK_MAX = 1 / 6;

/** Resolves when the time is over, a queue has closed or removed a running job, or the broker stops. */
export async function holdRenewal(
  { parkedFetches, runtime }: QueueBroker,
  queues: readonly (QueuePartition | undefined)[],
  { lockMs, maxWaitMs }: { readonly lockMs: number; readonly maxWaitMs: number },
  call: Call,
): Promise<void> {
  const open = queues.filter((queue) => queue !== undefined);
  if (open.length < queues.length) {
    return;
  }
  await parkedFetches.park({
    watched: [],
    isolation: 0,
    minBytes: 1,
    maxWaitMs: Math.floor(Math.min(maxWaitMs, WAIT_MS_MAX, lockMs * SHARE_OF_LOCK_MAX)),
    onCancel(end) {
      const sets = [call.caller.waits, ...open.map(({ heldRenewals }) => heldRenewals)];
      for (const set of sets) {
        set.add(end);
      }
      return () => {
        for (const set of sets) {
          set.delete(end);
        }
      };
    },
  });
  // The wait is not part of the request's duration.
  call.startedAtMs = runtime.clock.monotonicMs();
}
