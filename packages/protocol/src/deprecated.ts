// Names of earlier releases. They keep working; new code uses what each comment names.

import type { BatchHeader } from "./record-batch/header.js";
import { RecordCheck } from "./record-batch/record-check.js";
import type { ProducedBatchLimits } from "./record-batch/validate.js";

/**
 * Validates the decompressed records of a batch.
 * @throws ProtocolError as `validateProducedBatch`.
 * @deprecated Use `new RecordCheck(header, payload, limits).advance()`.
 */
export function validateDecompressed(
  header: BatchHeader,
  payload: Uint8Array,
  limits: Omit<ProducedBatchLimits, "compute">,
): void {
  new RecordCheck(header, payload, limits).advance();
}
