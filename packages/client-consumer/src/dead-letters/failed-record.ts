// A dead letter, as its readers get it.

import type { ConsumerRecord } from "../consumer-record.js";

/** One record that could not be processed, as its dead-letter topic has it. */
export interface FailedRecord {
  readonly record: ConsumerRecord;
  /** Where it came from; undefined: something else wrote it. */
  readonly origin:
    | { readonly topic: string; readonly partition: number; readonly offset: number }
    | undefined;
  /** The consumer group; null: none, or unknown. */
  readonly group: string | null;
  /** How often it was tried; null: unknown. */
  readonly attempts: number | null;
  /** The error of the last attempt. */
  readonly cause: string;
  /** The stack of that error, with its causes; undefined if it had none. */
  readonly stack?: string | undefined;
  /** Milliseconds since 1970. */
  readonly failedAtMs: number;
}
