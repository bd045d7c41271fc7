// The core of a coordinator: a state machine whose commands are pure, and whose state changes only
// by applying records. Types only; shard.ts runs them.

import type {
  Offset,
  ProducerEpoch,
  ProducerId,
  TimestampMs,
  WireErrorName,
} from "@millrace/protocol";
import type { Random } from "@millrace/runtime";
import type { Store } from "./store.js";

/**
 * One kind of replicated state: consumer groups, the cluster's metadata, transactions.
 *
 * The shard calls `decide` for each command, applies the records of the decision at once, and
 * releases the response when the log has committed them. The shard undoes the records that the log
 * rolls back. After a failover the next leader replays the log with the same `apply` and gets the
 * same state. A compacted log has only the newest record of each key, which must be enough for that.
 */
export interface StateMachine<State, Command, Answer, Rec> {
  /** The error for callers when this node stops leading the log. */
  readonly notLeader: "NOT_COORDINATOR" | "NOT_CONTROLLER";
  readonly codec: RecordCodec<Rec>;
  /**
   * The empty state. Everything that `apply` changes must come from `store`, or be undone through
   * `store.onUndo`.
   */
  create(store: Store): State;
  /**
   * Decides a command. Pure: it changes nothing, and all that it needs besides the state is in
   * `at`. It may be called again for the same command: after a wait, and when the log took back
   * something that it had seen.
   */
  decide(state: State, command: Command, at: Moment): Decision<Answer, Rec, Command>;
  /**
   * Changes the state. It looks at nothing but its arguments, refuses nothing, and accepts every
   * record that `decide` or an earlier version ever returned: the record may be replayed years
   * later.
   */
  apply(state: State, record: Rec, place: RecordPosition): void;
  /**
   * Called once after loading, before the first command: sets the timers that the former leader
   * had, and gives every member a full session. Its response is ignored.
   */
  lead(state: State, at: Moment): Decision<void, Rec, Command>;
}

/** The records of a machine as keys and values in the log. */
export interface RecordCodec<Rec> {
  /** A null value is a tombstone: compaction forgets the key. Equal keys must have equal bytes. */
  encode(record: Rec): EncodedRecord;
  /**
   * Undefined for a record of another machine on the same log.
   * @throws ProtocolError `CORRUPT_MESSAGE`, or `UNSUPPORTED_VERSION` for a record that a newer
   *   version wrote
   */
  decode(key: Uint8Array | null, value: Uint8Array | null): Rec | undefined;
}

export interface EncodedRecord {
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
}

/** All that a decision may know besides the state. */
export interface Moment {
  /** The wall clock, in milliseconds since 1970. It may jump: for timestamps only. */
  readonly nowMs: TimestampMs;
  /** The monotonic clock, in milliseconds: for every duration, `untilMs` and timers. */
  readonly monotonicMs: number;
  /**
   * When the command was submitted, by the monotonic clock. A wait of `n` ms ends at
   * `submittedMs + n`.
   */
  readonly submittedMs: number;
  /** Where the first record of this decision will stand in the log. */
  readonly offset: Offset;
  /** Different for each command of this shard; the same when a command is decided again. */
  readonly commandId: number;
  readonly random: Random;
}

/** Where a record stands in the log. */
export interface RecordPosition {
  /** -1 for a volatile record, which stands nowhere. */
  readonly offset: Offset;
  /** Wall-clock time of the decision, in milliseconds since 1970; the same after a replay. */
  readonly timestampMs: TimestampMs;
  /** The producer id of the record's transaction; -1 for none. */
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
}

/**
 * The outcome of a command: a response, a wait, or an error. A response or an error leaves when
 * everything that the decision may have seen is committed.
 *
 * A wait is the only way to wait. The command is decided again when the entry behind `waitFor`
 * changes (see `StoreMap.changeOf`), and once more when the monotonic clock reaches `untilMs`. A
 * decision that still waits then gets `REQUEST_TIMED_OUT`.
 */
export type Decision<Answer, Rec, Command> =
  | (Effects<Rec, Command> & { readonly answer: Answer })
  | (Effects<Rec, Command> & { readonly waitFor: string; readonly untilMs: number })
  | { readonly error: WireErrorName; readonly message: string };

/** The effects of a decision: the records first, then the volatile ones, then the timers. */
export interface Effects<Rec, Command> {
  /** Written to the log, all or none, and applied at once. */
  readonly records?: readonly Rec[] | undefined;
  /**
   * The records are divided if they exceed one batch. After a failure the first of them may then
   * have taken effect without the others. Default false.
   */
  readonly isDivisible?: boolean | undefined;
  /**
   * Applied and never written: a new leader does not know them. Last heartbeats, members that are
   * joining.
   */
  readonly volatile?: readonly Rec[] | undefined;
  readonly timers?: readonly TimerChange<Command>[] | undefined;
  /**
   * The records help to free space: on a full disk they may use the log's reserve. Default false.
   */
  readonly mayUseReserve?: boolean | undefined;
}

/**
 * Sets the timer of this name, in place of the one that may be there, or stops it. When its time
 * has come, its command is decided like any other; the response goes nowhere. Commands that arrived
 * earlier are decided first, even after the process stalled. When the log takes the timer's records
 * back, the command is decided again half a second later.
 */
export type TimerChange<Command> =
  | { readonly timer: string; readonly atMs: number; readonly command: Command }
  | { readonly timer: string; readonly atMs: null };
