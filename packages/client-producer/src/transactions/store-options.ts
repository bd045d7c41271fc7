// The options of one commit, and the time that they leave for its requests.

import type { RetryOptions } from "@millrace/client-core";
import type { RequestOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { Compression } from "../producer-config.js";
import type { Permit } from "./commit-semaphore.js";
import type { OnDuplicate } from "./transaction-duplicates.js";

/** Positions of a consumer group, committed with the records. */
export type GroupOffsets = RequestOf<"offsetCommit">;

export interface StoreOptions extends Compression {
  /** The brokers roll back if the commit has not come this long after the first record. */
  readonly timeoutMs: number;
  /** The SDK has chosen `timeoutMs`, so it starts again while the records advance. */
  readonly isIdleTimeout?: boolean | undefined;
  /** By the monotonic clock: until then brokers are asked again that do not answer. */
  readonly giveUpAtMs: number;
  readonly signal?: AbortSignalLike | undefined;
  /** With them the commit is asked for until its fate is known, however long that takes. */
  readonly offsets?: GroupOffsets | undefined;
  /** Receives the records that were dropped for their ids, or may yet be, after the commit. */
  readonly onDuplicate?: OnDuplicate;
  /** The records are those of several callers, so a failure is reported without long waits. */
  readonly isShared?: boolean;
  /** The records are rolled back in any case. The caller only wants to know whether they are refused. */
  readonly isTrial?: boolean;
  /** The commit gives it up while it waits for a partition. */
  readonly permit?: Permit;
}

/** Returns how long a request of the commit may still be retried. */
export type RetryLimit = (options: StoreOptions) => RetryOptions & { readonly timeoutMs: number };

/** The compression of output, which may pass on a record that its source holds only compressed. */
export const TO_FIT: Compression = { compression: "none", compressToFit: true };
