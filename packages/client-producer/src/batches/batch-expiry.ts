// The delivery timeout: how long after it was sent a record may wait for its acknowledgement. A
// batch whose request is out is reported as lost to those who wait, but stays known, because its
// response decides how the partition goes on.

import type { MillraceError } from "@millrace/protocol";
import { deliveryError } from "./delivery-errors.js";
import type { ProducerBatch } from "./producer-batch.js";

/**
 * For all that wait for `batch`, or, while it `goesOn` for younger records, for its late ones.
 * Definite only when no attempt is out, none was left without a clear answer, and none follows: a
 * batch that never left leaves without its late records.
 */
export function expiryError(
  batch: ProducerBatch,
  options: {
    readonly deliveryTimeoutMs: number;
    readonly cause: unknown;
    readonly goesOn: boolean;
  },
): MillraceError {
  const { cause, deliveryTimeoutMs, goesOn } = options;
  return deliveryError({
    code: "DELIVERY_TIMEOUT",
    message: `not acknowledged within ${deliveryTimeoutMs} ms, after ${batch.attempts} attempts`,
    cause,
    definite: goesOn ? batch.attempts === 0 : batch.takeBack(),
    topic: batch.topic,
    partition: batch.partition,
  });
}
