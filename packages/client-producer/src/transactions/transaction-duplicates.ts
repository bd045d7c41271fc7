// Collects the records of one transaction that were dropped for their ids.

import type { Duplicates } from "@millrace/protocol";
import { reasonOf } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import type { Enclosed, Envelopes } from "../intake/envelopes.js";
import type { TakenRecord } from "../intake/taken-record.js";

/** A record of a transaction that was not stored, because an earlier record has its id. */
export interface TransactionDuplicate {
  readonly topic: string;
  readonly recordId: string;
  /** Whether its key or value differs from the earlier record's. */
  readonly differs: boolean;
}

/** A delayed record whose topic may have its id. */
export type UncheckedRecord = Omit<TransactionDuplicate, "differs">;

/** `record` is the dropped record, or the envelope of a delayed one. */
export type OnDuplicate = (
  duplicate: TransactionDuplicate | UncheckedRecord,
  record: TakenRecord,
) => void;

/** A batch that its leader has acknowledged. */
export interface StoredBatch {
  readonly records: readonly TakenRecord[];
  /** -1 if the broker did not report it. */
  readonly baseOffset: number;
  readonly duplicates: Duplicates | undefined;
}

interface Committed {
  readonly batches: readonly StoredBatch[];
  /** The delayed records, by their envelopes. */
  readonly delayed: ReadonlyMap<TakenRecord, Enclosed>;
}

/**
 * The delay log judges a delayed record only after the commit, so those take another request. Its
 * failure is logged, and does not fail the committed transaction.
 */
export async function reportDuplicates(
  { batches, delayed }: Committed,
  { envelopes, logger }: { readonly envelopes: Envelopes; readonly logger: Logger },
  onDuplicate: OnDuplicate | undefined,
): Promise<void> {
  const claims: Promise<void>[] = [];
  const confirm = async (enclosed: Enclosed, recordId: string, offset: number): Promise<void> => {
    const { envelope, topic } = enclosed;
    const first = await envelopes.firstOf(enclosed, offset).catch((error: unknown) => {
      onDuplicate?.({ topic, recordId }, envelope);
      throw error;
    });
    if (first !== undefined) {
      const known = first !== "unchecked" && { differs: first.differs };
      onDuplicate?.({ topic, recordId, ...known }, envelope);
    }
  };
  for (const { baseOffset, duplicates, records } of batches) {
    for (const [index, { differs }] of duplicates ?? []) {
      const record = records[index] as TakenRecord;
      onDuplicate?.({ topic: record.topic, recordId: record.recordId ?? "", differs }, record);
    }
    for (const [index, record] of delayed.size === 0 ? [] : records.entries()) {
      const enclosed = delayed.get(record);
      if (enclosed?.claim !== undefined) {
        claims.push(
          confirm(enclosed, enclosed.claim.recordId, baseOffset < 0 ? -1 : baseOffset + index),
        );
      }
    }
  }
  const failure = (await Promise.allSettled(claims)).find((it) => it.status === "rejected");
  if (failure !== undefined) {
    const fields = { reason: reasonOf(failure.reason) };
    logger.warn(fields, "a transaction is committed, but its delayed records may be duplicates");
  }
}
