// The conditional appends of a transaction. The first record of each carries the expected version to
// its leader, which checks it before it stores that record's batch.

import type { TransactionAppendOptions } from "@millrace/client-core";
import { warnerOf } from "@millrace/client-core";
import type { RequestOf, ResponseOf } from "@millrace/protocol";
import {
  ANY_VERSION,
  differingAppendWarning,
  keyLimits,
  keyName,
  valueChecksum,
} from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import { argumentError } from "../batches/delivery-errors.js";
import type { TakenRecord } from "../intake/taken-record.js";
import type { ProducerRecord } from "../producer-record.js";

export interface PreparedAppend extends TransactionAppendOptions {
  readonly records: readonly ProducerRecord[];
  /** Present if the records still lack their schema ids. It adds them to one record. */
  readonly stamp?: ((record: ProducerRecord) => Promise<ProducerRecord>) | undefined;
}

/** Lets the key check and serialize the records. */
export function prepareAppend(target: unknown, records: unknown, options: unknown): PreparedAppend {
  const key: { prepareAppend?(records: unknown, options: unknown): PreparedAppend } =
    Object(target);
  if (key.prepareAppend === undefined) {
    throw argumentError(
      "append: expected the result of client.key(topic, key) as the first argument",
    );
  }
  return key.prepareAppend(records, options);
}

export const hasExpectation = ({ expect }: TakenRecord): boolean => expect !== undefined;

export const hasAppendId = ({ appendId }: TakenRecord): boolean => appendId !== undefined;

/** One append, as its leader checks it. */
interface Condition {
  readonly first: TakenRecord;
  /** The append's last record, if the append has an id. */
  named: TakenRecord | undefined;
}

interface Causes {
  readonly records: readonly TakenRecord[];
  readonly repeated: readonly TakenRecord[];
  readonly isExact: true;
}

/** The conditions of one batch. */
export interface Conditions {
  readonly fields: Pick<RequestOf<"produceExpecting">, "appendIds" | "expectations">;
  /** Returns the appends for which the leader has refused the batch, if it names any. It warns of a repeat with another value. */
  causesIn(response: ResponseOf<"produceExpecting">, logger: Logger): Causes | undefined;
}

/** Each batch asks for the ids of `all` records of its partition, because a refused batch is the last. */
export function conditionsOf(
  batch: readonly TakenRecord[],
  all: readonly TakenRecord[],
): Conditions | undefined {
  const appends: Condition[] = [];
  for (const record of all) {
    if (hasExpectation(record)) {
      appends.push({ first: record, named: undefined });
    }
    if (hasAppendId(record)) {
      (appends.at(-1) as Condition).named = record;
    }
  }
  if (appends.length === 0) {
    return undefined;
  }
  const own = new Set(batch);
  const asked = appends.filter(({ first, named }) => named !== undefined || own.has(first));
  const expectations = asked.map(({ first }) => ({
    // A transaction holds its keys as bytes.
    key: first.key as Uint8Array,
    expect: own.has(first) ? (first.expect as string) : ANY_VERSION,
  }));
  const ids = asked.map(({ named }) => named?.appendId ?? null);
  const causesIn: Conditions["causesIn"] = (response, logger) => {
    const records = response.refused?.flatMap((index) => asked[index]?.first ?? []) ?? [];
    const repeated = response.repeated?.flatMap((index) => asked[index]?.named ?? []) ?? [];
    for (const [at, checksum] of response.checksums?.entries() ?? []) {
      const record = repeated[at];
      if (record !== undefined && valueChecksum(record.value) !== checksum) {
        warnerOf(logger)(differingAppendWarning(record.topic), "continuing");
      }
    }
    return records.length + repeated.length > 0 ? { records, repeated, isExact: true } : undefined;
  };
  const appendIds = ids.some((id) => id !== null) ? ids : undefined;
  return asked.length === 0 ? undefined : { fields: { expectations, appendIds }, causesIn };
}

/**
 * The keys that a transaction writes. A leader's check leaves out the transaction's own records, so
 * no later append, of any caller that shares the transaction, may expect a version of these keys.
 */
export class WrittenKeys {
  readonly #names = new Set<string>();
  #expectations = 0;

  has(record: TakenRecord): boolean {
    return this.#names.has(nameOfKey(record));
  }

  /** Adds the records of the next member, and returns whether it may share the transaction. */
  admit(records: readonly TakenRecord[]): boolean {
    const conditional = records.filter(hasExpectation);
    const isSeparate = conditional.every((record) => !this.has(record));
    // A delayed record reaches its key only later.
    for (const record of records.filter(({ schedule }) => schedule === undefined)) {
      this.#names.add(nameOfKey(record));
    }
    this.#expectations += conditional.length;
    return isSeparate && this.#expectations <= keyLimits.entriesPerRequest;
  }
}

export const nameOfKey = ({ key, topic }: TakenRecord): string =>
  key === null ? topic : `${topic} ${keyName((key as Uint8Array).subarray(0, keyLimits.keyBytes))}`;
