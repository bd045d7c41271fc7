// The rules by which a topic admits a record: size, key, timestamp and schema. The appender applies
// them to every batch. A delayed record meets them at its send, and again at its delivery.

import { textBytes } from "@millrace/client-core";
import {
  JOB_PARENT_HEADER,
  MillraceError,
  RECORD_BATCH_HEADER_BYTES,
  REPLAY_FIRST_HEADER,
  REPLAY_ORIGIN_HEADER,
  REPLAY_TARGET_HEADER,
  RecordBatchBuilder,
  type RecordHeader,
  type RecordLimits,
} from "@millrace/protocol";
import { isCompacted, type LogConfig } from "@millrace/storage";
import { sameBytes } from "../../util/same-bytes.js";
import { checksSchemas, SchemaCheck, type SubjectLookup } from "./schema-check.js";

/** The replays of dead letters and the children of jobs finish work. */
const finishingHeaders = [
  REPLAY_TARGET_HEADER,
  REPLAY_ORIGIN_HEADER,
  REPLAY_FIRST_HEADER,
  JOB_PARENT_HEADER,
].map((name) => textBytes(name));

export interface AdmittedRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** The admission of one batch, or of one list of single records. */
export class Admission {
  readonly #topic: string;
  readonly #config: LogConfig;
  readonly #schemas: SchemaCheck | undefined;
  readonly #refusal: string | undefined;

  /** @param refusal why the topic takes only records that finish work */
  constructor(topic: string, config: LogConfig, refusal?: string) {
    this.#refusal = refusal;
    this.#topic = topic;
    this.#config = config;
    this.#schemas = checksSchemas(config) ? new SchemaCheck(topic, config) : undefined;
  }

  get requiresKey(): boolean {
    return isCompacted(this.#config);
  }

  /** Whether a record must go to the partition of its key. */
  get hasKeyIndex(): boolean {
    return this.#config.hasKeyIndex === true;
  }

  /** The size of the largest batch, which must also fit into a segment. */
  get maxBatchBytes(): number {
    return Math.min(this.#config.maxMessageBytes, this.#config.segmentBytes);
  }

  /** A text that changes when `admit` may judge a record differently. */
  get fingerprint(): string {
    return `${this.maxBatchBytes} ${this.requiresKey} ${this.needsConfirmation} ${this.hasKeyIndex}`;
  }

  /** Whether `confirm` has work, which may take a request. */
  get needsConfirmation(): boolean {
    return this.#schemas !== undefined;
  }

  get #visit(): RecordLimits["visit"] {
    const refusal = this.#refusal;
    return refusal === undefined
      ? this.#schemas?.visit
      : (record) => {
          if (
            ![...record.headers].some(({ key }) =>
              finishingHeaders.some((it) => sameBytes(it, key)),
            )
          ) {
            throw new MillraceError("POLICY_VIOLATION", refusal);
          }
          this.#schemas?.visit(record);
        };
  }

  /** Returns the rules as the validation of an encoded batch takes them. */
  batchLimits(nowMs: number): RecordLimits & { readonly maxMessageBytes: number } {
    const config = this.#config;
    const isStamped = config.messageTimestampType === "LogAppendTime";
    return {
      maxMessageBytes: config.maxMessageBytes,
      requireKeys: this.requiresKey,
      visit: this.#visit,
      logAppendTimeMs: isStamped ? nowMs : undefined,
      minTimestampMs: isStamped
        ? undefined
        : Math.max(0, nowMs - config.messageTimestampBeforeMaxMs),
      maxTimestampMs: isStamped ? undefined : nowMs + config.messageTimestampAfterMaxMs,
    };
  }

  /**
   * Checks a record that will get its timestamp, and perhaps a batch of its own, later.
   * @param index the record's place in its list, for the error
   * @throws MillraceError `INVALID_RECORD`, `MESSAGE_TOO_LARGE`
   */
  admit({ headers, key, value }: AdmittedRecord, index: number): void {
    const { maxBatchBytes } = this;
    if (key === null && this.requiresKey) {
      const message = `the record has no key, and topic ${this.#topic} is compacted`;
      throw new MillraceError("INVALID_RECORD", message);
    }
    const bytes =
      RECORD_BATCH_HEADER_BYTES +
      RecordBatchBuilder.estimateBytes({ key, value, headers, timestamp: 0 });
    if (bytes > maxBatchBytes) {
      const message = `the record has ${bytes} bytes, and max.message.bytes or segment.bytes of topic ${this.#topic} allows ${maxBatchBytes}`;
      throw new MillraceError("MESSAGE_TOO_LARGE", message);
    }
    this.#visit?.({
      index,
      key,
      value,
      headers: headers.map((header) => ({ ...header, key: textBytes(header.key) })),
    });
  }

  /**
   * Confirms the schemas of the records so far.
   * @throws MillraceError `INVALID_RECORD`, or a retriable error
   */
  async confirm(subjects: SubjectLookup | undefined): Promise<void> {
    await this.#schemas?.confirm(subjects);
  }
}
