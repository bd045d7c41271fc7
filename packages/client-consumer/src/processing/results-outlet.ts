// The interface that stores the output of a transactional run. Types only: the client that makes
// the consumer provides it.

import type { RequestOf } from "@millrace/protocol";
import type { Cancel, Send } from "../attempts/record-handler.js";
import type { Result } from "../partitions/held-results.js";

/** The consumer that requests a commit. The outlet throws if its runs cannot be transactional. */
export interface TransactionalReader {
  /** Undefined: the consumer is in no group. */
  readonly groupId: string | undefined;
  readonly autoCommit: boolean | undefined;
  readonly isolation: "committed" | "uncommitted";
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
    work: (send: Send, cancel?: Cancel) => unknown,
    about?: { readonly isDeadLetter: boolean },
  ): Promise<Result>;
  /**
   * Stores all of it with the offsets, or nothing. @throws MillraceError; its detail `definite` is
   * false when the outcome is unknown
   */
  commit(results: readonly Result[], offsets: RequestOf<"offsetCommit">): Promise<void>;
}
