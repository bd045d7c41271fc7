// The inputs and outputs of the consensus core. Types only. The caller's obligations are at the top
// of `raft.ts`.

import type { LeaderEpoch, NodeId, Offset } from "@millrace/protocol";

/**
 * A voter is a node together with the disk that it had when it became one (KIP-853): a node that
 * comes back with another disk has forgotten its votes, and is a voter no more.
 */
export interface Voter {
  readonly nodeId: NodeId;
  /** Canonical UUID text. */
  readonly directoryId: string;
}

/** The voters from a batch of the log on, committed or not. */
export interface VotersEntry {
  /** The offset of the first record of the batch that names them. */
  readonly offset: Offset;
  readonly voters: readonly Voter[];
}

export interface EpochStart {
  readonly epoch: LeaderEpoch;
  readonly startOffset: Offset;
}

/**
 * The log of this node as its caller has it. A term of Raft is the leader epoch of a batch; an
 * index is an offset.
 */
export interface LogState {
  /** Earlier records are in a snapshot. */
  readonly startOffset: Offset;
  /** Exclusive, as all ends are. */
  readonly endOffset: Offset;
  /** A full disk rolls back nothing before this offset. */
  readonly writtenOffset: Offset;
  /** Everything before it survives a power cut. */
  readonly flushedOffset: Offset;
  /**
   * The offset that the caller knows to be committed, from its newest snapshot or from fetching as
   * an observer. Default `startOffset`.
   */
  readonly committedOffset?: Offset | undefined;
  /** Oldest first. The first one covers `startOffset - 1`, unless that is -1. */
  readonly epochs: readonly EpochStart[];
  /**
   * Oldest first; the first one is in force at `startOffset`. Empty: this node knows of no voters
   * yet.
   */
  readonly voters: readonly VotersEntry[];
  /**
   * By directory id: up to where that disk has stored committed entries, as this log's entries say.
   * A voter that has less is on an old copy of its disk. Default: nothing is known.
   */
  readonly storedOffsets?: ReadonlyMap<string, Offset> | undefined;
}

/** One batch of an `append` message, as its header describes it. */
export interface BatchFacts {
  readonly baseOffset: Offset;
  readonly endOffset: Offset;
  readonly epoch: LeaderEpoch;
}

export interface TermAndVote {
  readonly term: LeaderEpoch;
  /** null: none yet in this term. */
  readonly votedFor: Voter | null;
  /**
   * The log was corrupt and has been restarted. Until it has again whatever this node may have
   * confirmed, the node has no say in elections. Default false.
   */
  readonly hasLostLog?: boolean;
}

/** Where a log ends: what candidates are compared by. */
export interface LogEnd {
  readonly endOffset: Offset;
  /** The epoch of the last batch; -1 if there is none. */
  readonly epoch: LeaderEpoch;
}

/**
 * All messages travel one way; a response is a message of its own. They may be lost, repeated, late
 * and out of order.
 */
export type Message =
  | {
      readonly kind: "vote";
      /** The candidate's term; with `isPreVote` the term that it would begin. */
      readonly term: LeaderEpoch;
      readonly isPreVote: boolean;
      /** The leader asked for this election: voters respond although they have a live leader. */
      readonly isTransfer: boolean;
      readonly log: LogEnd;
    }
  | {
      readonly kind: "voteAnswer";
      /** The request's term when granted, otherwise the voter's own. */
      readonly term: LeaderEpoch;
      readonly isPreVote: boolean;
      readonly isGranted: boolean;
      /** Where the voter's log ends. Releases before 0.10.0 do not say. */
      readonly log?: LogEnd | undefined;
    }
  | {
      /**
       * The leader's entries. The caller reads whole batches from `fromOffset` on, as many as it
       * likes, none that reaches past `toOffset`, and sends them behind the message. Without
       * entries (`fromOffset` = `toOffset`) it is a heartbeat.
       */
      readonly kind: "append";
      readonly term: LeaderEpoch;
      readonly fromOffset: Offset;
      /** The epoch of the batch that ends at `fromOffset`; -1 at offset 0. */
      readonly previousEpoch: LeaderEpoch;
      readonly toOffset: Offset;
      readonly committedOffset: Offset;
      /**
       * The offset that the receiver has reported as flushed in this term. A log that ends before
       * it has lost something.
       */
      readonly acknowledgedOffset: Offset;
      /** By the leader's clock. The response has it back. */
      readonly sentAtMs: number;
    }
  | {
      readonly kind: "appendAnswer";
      readonly term: LeaderEpoch;
      /** The logs are equal up to `log`. Else `log` is the last place where they may be equal. */
      readonly isMatching: boolean;
      readonly log: LogEnd;
      /** Everything before it is equal and flushed. */
      readonly flushedOffset: Offset;
      /** The send time of the leader's newest received message. */
      readonly sentAtMs: number;
    }
  /**
   * A heartbeat, too. The leader's log begins later than the receiver's ends: the receiver needs a
   * snapshot.
   */
  | { readonly kind: "snapshot"; readonly term: LeaderEpoch; readonly sentAtMs: number }
  /** Leadership is handed over: begin an election at once. */
  | { readonly kind: "timeoutNow"; readonly term: LeaderEpoch };

/** Where a snapshot ends, and the epoch of the last batch in it. */
export type SnapshotEnd = LogEnd;

export type Input =
  /** Both ends as the sender named them. `batches`: what came behind an `append`. */
  | {
      readonly from: Voter;
      readonly to: Voter;
      readonly message: Message;
      readonly batches?: readonly BatchFacts[] | undefined;
    }
  /** The log as it is now: after everything that changed it or moved one of its marks. */
  | { readonly log: LogState }
  /** The disk has it. */
  | { readonly stored: TermAndVote }
  /** A snapshot was fetched from the leader, and lies beside the log. */
  | { readonly fetched: SnapshotEnd }
  /** The connection broke, and the node refuses a new one: its process is gone. */
  | { readonly peerLost: NodeId }
  /**
   * Hand leadership to another voter, because this node is about to stop. Ends within an election
   * timeout.
   */
  | { readonly resign: true }
  /** Hand leadership to another voter. This node goes on running, and may be elected again. */
  | { readonly handOver: true }
  /** `wakeAtMs` has come. */
  | { readonly time: true };

export type Role = "follower" | "candidate" | "leader";

export interface RoleChange {
  readonly role: Role;
  readonly term: LeaderEpoch;
  /** -1: not known. */
  readonly leaderId: NodeId;
  /** In plain words, for the log of the operator: why role, term or leader changed. */
  readonly reason: string;
}

/** The actions that the caller must perform now. */
export interface Output {
  /**
   * To be stored durably; `{ stored }` reports it. Messages that depend on it leave by later
   * outputs.
   */
  readonly store?: TermAndVote | undefined;
  /** Cut the log there. */
  readonly truncateTo?: Offset | undefined;
  /** Then append those batches of the message whose `baseOffset` is not below this. */
  readonly appendFrom?: Offset | undefined;
  /** Replace the log by the snapshot that was fetched: it begins at the snapshot's end. */
  readonly install?: SnapshotEnd | undefined;
  /**
   * As long as it is there: fetch the newest snapshot of this node, beside everything else.
   * `{ fetched }` reports it.
   */
  readonly snapshotFrom?: NodeId | undefined;
  /** Everything before it is committed. Never goes back. */
  readonly committedOffset: Offset;
  readonly role?: RoleChange | undefined;
  /** Something that an operator has to know, in plain words. */
  readonly alarm?: string | undefined;
  /** Now, in this order. */
  readonly send: readonly Outgoing[];
  /** By the clock of `nowMs`; infinite: never. */
  readonly wakeAtMs: number;
}

export interface Outgoing {
  readonly to: Voter;
  readonly message: Message;
}

/** How far a follower is, as its leader knows. */
export interface FollowerProgress {
  readonly nodeId: NodeId;
  /** Everything before it is on the follower's disk, and equals the leader's log. */
  readonly matchedOffset: Offset;
  /** The follower answered to what was sent then, by the clock of `nowMs`. */
  readonly lastHeardMs: number;
}
