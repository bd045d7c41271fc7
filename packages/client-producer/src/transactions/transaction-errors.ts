// The errors of a transaction. Each says whether the transaction is certainly rolled back.

import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import { isDefinite, withTopicName } from "../batches/delivery-errors.js";

/** Another open transaction has one of the keys or record ids. */
export const heldByOther: ReadonlySet<string> = new Set(["KEY_PENDING", "RECORD_ID_PENDING"]);

/** A batch that comes after the timeout meets the next epoch. */
const endedEarly: ReadonlySet<string> = new Set([
  "INVALID_PRODUCER_EPOCH",
  "TRANSACTION_ABORTABLE",
]);

/**
 * The same error, now marked to show that the transaction is surely rolled back, or never began.
 */
export function nothingCommitted(error: unknown, topic = "NAME"): MillraceError {
  const code = isMillraceError(error) ? error.code : "UNKNOWN_SERVER_ERROR";
  const isLate = endedEarly.has(code);
  if (isMillraceError(error) && isDefinite(error) && !error.fatal && !isLate) {
    return error;
  }
  return new MillraceError(
    isLate ? "TRANSACTION_ABORTABLE" : code,
    isLate
      ? "the brokers rolled the transaction back: it took longer than timeoutMs, its client lost a connection, or an operator aborted it; run it again"
      : `${withTopicName(reasonOf(error), topic)} (nothing is committed)`,
    {
      cause: error,
      fatal: false,
      retriable: isLate || (isMillraceError(error) && error.retriable),
      details: { ...(isMillraceError(error) ? error.details : {}), definite: true },
    },
  );
}

export const unknownEnd = (error: unknown): MillraceError =>
  new MillraceError(
    isMillraceError(error) ? error.code : "UNKNOWN_SERVER_ERROR",
    `${reasonOf(error)} (the transaction may or may not be committed)`,
    { cause: error, fatal: false, retriable: false, details: { definite: false } },
  );
