// The log below a shard, as a port: a led partition, the metadata log, or a test's model.

import type { LeaderEpoch, MillraceError, Offset, WireErrorName } from "@millrace/protocol";

export interface ReplicatedLog {
  /** Under which this node leads. */
  readonly epoch: LeaderEpoch;
  /** Where the next batch goes. While a shard runs, nothing but the shard appends. */
  readonly endOffset: Offset;
  /** Everything below survives any failure that the log is made for. Only moves forward. */
  readonly committedOffset: Offset;
  /** Only the newest record of each key counts, so loading skips the others. Default false. */
  readonly isCompacted?: boolean;
  /**
   * Queues one batch. The batch may be rolled back until it is committed. The log owns the bytes
   * from now on.
   */
  append(batch: Uint8Array, options: ShardAppendOptions): ShardAppendOutcome;
  /** Whole batches, back to back, from `fromOffset` to where the log ends now. */
  read(fromOffset: Offset): AsyncIterable<Uint8Array>;
  /** Returns the function that unsubscribes. */
  subscribe(events: ReplicatedLogEvents): () => void;
}

export interface ShardAppendOptions {
  /** On a full disk the log's reserve may be used: the records help to free space. */
  readonly mayUseReserve: boolean;
}

export type ShardAppendOutcome =
  | { readonly ok: true; readonly baseOffset: Offset }
  | { readonly ok: false; readonly error: WireErrorName; readonly message: string };

export interface ReplicatedLogEvents {
  /** `committedOffset` moved. */
  onCommitted(): void;
  /**
   * The log ends at `endOffset` now: what stood behind it was never committed. `reason` is what its
   * callers get.
   */
  onTakenBack(endOffset: Offset, reason: MillraceError): void;
  /**
   * This node leads the log no more, or can no longer tell what is in it. `reason` is what callers
   * get; without it they get the machine's `notLeader`.
   */
  onLost(reason?: MillraceError): void;
}
