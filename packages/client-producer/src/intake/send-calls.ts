// Calls of `send` as the intake sees them: records of one topic that follow each other. A list that
// names several topics makes one call for each: order counts within a topic only, and topics do not
// wait for each other.

import type { Warn } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import type { ProducerBatch } from "../batches/producer-batch.js";
import type { ProducerRecord, RecordMetadata } from "../producer-record.js";
import type { BulkSend } from "./sent-records.js";
import { type TakenRecord, takeRecord } from "./taken-record.js";

export interface SendCall {
  readonly topic: string;
  /** The one whose turn it is; undefined when all are in batches or refused. */
  readonly record: TakenRecord | undefined;
  /** Whether `test` holds for one of the call's records. */
  some(test: (record: TakenRecord) => boolean): boolean;
  /** `record` is the last one in `batch` so far. The next one's turn. */
  appended(batch: ProducerBatch): void;
  /** `record` was not buffered, and never will be. The next one's turn. */
  refused(error: MillraceError): void;
  /**
   * Ends the wait for records in batches. `withdraw` takes one back, if it can; those of a list go
   * their way.
   */
  giveUp(
    error: (definite: boolean) => MillraceError,
    withdraw: (batch: ProducerBatch, delta: number) => boolean,
  ): void;
}

export function refuseAll(call: SendCall, error: MillraceError): void {
  while (call.record !== undefined) {
    call.refused(error);
  }
}

/** One record. Its batch holds the call itself until it is acknowledged. */
export class SingleCall implements SendCall {
  readonly topic: string;
  timestamp: number;
  readonly resolve: (metadata: RecordMetadata) => void;
  readonly reject: (error: MillraceError) => void;
  record: TakenRecord | undefined;
  /** Where it is in its batch. */
  delta = 0;
  #batch: ProducerBatch | undefined;

  constructor(
    record: TakenRecord,
    resolve: (metadata: RecordMetadata) => void,
    reject: (error: MillraceError) => void,
  ) {
    this.topic = record.topic;
    this.timestamp = record.timestamp;
    this.resolve = resolve;
    this.reject = reject;
    this.record = record;
  }

  some(test: (record: TakenRecord) => boolean): boolean {
    return this.record !== undefined && test(this.record);
  }

  appended(batch: ProducerBatch): void {
    // The intake may have corrected a job's time.
    this.timestamp = (this.record as TakenRecord).timestamp;
    this.record = undefined;
    this.delta = batch.recordCount - 1;
    this.#batch = batch;
    batch.addSingle(this);
  }

  refused(error: MillraceError): void {
    this.record = undefined;
    this.reject(error);
  }

  giveUp(
    error: (definite: boolean) => MillraceError,
    withdraw: (batch: ProducerBatch, delta: number) => boolean,
  ): void {
    this.reject(error(this.#batch !== undefined && withdraw(this.#batch, this.delta)));
  }
}

/** A delayed record. `DelayedSends` puts it into an envelope, which is a call of its own. */
export class DelayedCall extends SingleCall {
  readonly delayed = this.record as TakenRecord;
  /** The call of its envelope. */
  sent: SingleCall | undefined;

  override giveUp(...how: Parameters<SendCall["giveUp"]>): void {
    this.sent?.giveUp(...how);
  }
}

interface ListPart {
  readonly topic: string;
  readonly records: TakenRecord[];
  /** Each record's index in the list. Undefined while the part equals the list's beginning. */
  indexes: number[] | undefined;
}

class ListCall implements SendCall {
  readonly topic: string;
  readonly #part: ListPart;
  readonly #bulk: BulkSend;
  #next = 0;

  constructor(part: ListPart, bulk: BulkSend) {
    this.topic = part.topic;
    this.#part = part;
    this.#bulk = bulk;
  }

  get record(): TakenRecord | undefined {
    return this.#part.records[this.#next];
  }

  some(test: (record: TakenRecord) => boolean): boolean {
    return this.#part.records.some(test);
  }

  appended(batch: ProducerBatch): void {
    const { indexes, records } = this.#part;
    const at = this.#next++;
    this.#bulk.appended(indexes?.[at] ?? at, batch, records[at]?.timestamp ?? 0);
  }

  refused(error: MillraceError): void {
    this.#next++;
    this.#bulk.refuse(1, error);
  }

  giveUp(error: (definite: boolean) => MillraceError): void {
    this.#bulk.giveUp(error(false));
  }
}

/**
 * Takes the records as they are now. One that does not fit is refused, and the others go their way.
 */
export function listCalls(
  records: readonly ProducerRecord[],
  nowMs: number,
  bulk: BulkSend,
  warn: Warn,
): readonly SendCall[] {
  const parts = new Map<string, ListPart>();
  const delayed: DelayedCall[] = [];
  let part: ListPart | undefined;
  for (let index = 0; index < records.length; index++) {
    try {
      const record = takeRecord(records[index] as ProducerRecord, nowMs, warn, index);
      if (record.schedule !== undefined) {
        const resolve = (metadata: RecordMetadata): void => bulk.acknowledge(index, metadata);
        delayed.push(new DelayedCall(record, resolve, (error) => bulk.refuse(1, error)));
        continue;
      }
      part = part?.topic === record.topic ? part : parts.get(record.topic);
      if (part === undefined) {
        part = { topic: record.topic, records: [], indexes: undefined };
        parts.set(record.topic, part);
      }
      if (index !== part.records.length) {
        part.indexes ??= [...part.records.keys()];
      }
      part.records.push(record);
      part.indexes?.push(index);
    } catch (error) {
      bulk.refuse(1, error as MillraceError);
    }
  }
  return [...Array.from(parts.values(), (each) => new ListCall(each, bulk)), ...delayed];
}
