// The interface that stores the output of a transactional run. The client that makes
// the consumer provides it.

import { MillraceError, type RequestOf } from "@millrace/protocol";
import type { Append, Cancel, Send } from "../attempts/record-handler.js";
import type { Result } from "../partitions/held-results.js";

/** The consumer that requests a commit. The outlet throws if its runs cannot be transactional. */
export interface TransactionalReader {
  /** Undefined: the consumer is in no group. */
  readonly groupId: string | undefined;
  readonly autoCommit: boolean | undefined;
  readonly isolation: "committed" | "uncommitted";
  /** The run's option, which the outlet checks. */
  readonly compression?: unknown;
}

/** Stores what handlers send together with the positions of their records. */
export interface ResultsOutlet {
  /** When the upload of a slow commit last advanced, by the monotonic clock. */
  readonly progressAtMs?: number;
  /**
   * Runs `work`, and returns its output unless it threw. @throws what `work` throws; MillraceError
   * why that can never be stored
   */
  collect(
    work: (send: Send, cancel?: Cancel, append?: Append) => unknown,
    about?: { readonly isDeadLetter: boolean },
  ): Promise<Result>;
  /**
   * Stores all of it with the offsets, or nothing. @throws MillraceError; its detail `definite` is
   * false when the outcome is unknown
   */
  commit(results: readonly Result[], offsets: RequestOf<"offsetCommit">): Promise<void>;
  /** As `commit`, but resolves to the results that are in the way. With any of them, nothing is stored. */
  tryCommit?(
    results: readonly Result[],
    offsets: RequestOf<"offsetCommit">,
  ): Promise<ReadonlyMap<Result, OutputRefusal>>;
}

/** The broker's refusal of a result. A duplicate has been stored before, and `later` asks for the next commit. */
export type OutputRefusal = MillraceError | "duplicate" | "later";

/** Some results have left a commit, which is to be made again from the present positions. */
export class ResultsChanged extends MillraceError {
  constructor() {
    super("TRANSACTION_ABORTABLE", undefined, { details: { definite: true } });
  }
}
