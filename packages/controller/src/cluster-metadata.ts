// The metadata as every node has it, and what nodes ask of each other for it. Each node may become
// the one that decides; a broker does not see the difference.

import type { BrokerRoom, NodeId, Offset } from "@millrace/protocol";
import type { FollowerProgress, LogEnd, Message, Voter } from "@millrace/raft";
import type { AbortSignalLike, ServerRuntime } from "@millrace/runtime";
import type { SnapshotId } from "@millrace/storage";
import type { CommandName, CommandRequest, CommandResponse } from "./commands/index.js";
import type { MetadataImage } from "./image/metadata-image.js";
import type { MetadataListener, PartitionChanges, RemovalHistory } from "./image/metadata-view.js";

export type ControllerRuntime = Pick<
  ServerRuntime,
  "clock" | "random" | "compute" | "logger" | "fileSystem" | "stalls"
>;

export interface ClusterMetadata {
  readonly nodeId: NodeId;
  /** The node that decides; -1 while it is not known. */
  readonly controllerId: NodeId;
  /** The committed metadata. Live: it changes between events, never during one. */
  readonly image: MetadataImage;
  /** Ids of topics that were deleted: what is left of their logs may go. */
  readonly replayedRemovals: ReadonlySet<string>;
  /** @internal Describes `replayedRemovals`. */
  readonly removalHistory?: Readonly<RemovalHistory>;
  /** @internal Resolves when this node can take no further part in the metadata. Never rejects. */
  readonly failed?: Promise<Error>;
  readonly quorum: QuorumStatus;
  /** How far this node's own disk has what is committed of the metadata log. */
  readonly storedOffset: Offset;
  /** Live, since this node started. */
  readonly changes: Readonly<PartitionChanges>;
  /** Returns the function that unsubscribes. */
  subscribe(listener: MetadataListener): () => void;
  /**
   * Hears when another node begins to decide, this one included, and when none does. Returns the
   * unsubscribe function.
   */
  onController(listener: (controllerId: NodeId) => void): () => void;
  /** @internal Lets commands ask what this node's broker can hold. */
  readonly reportRoom?: (read: () => BrokerRoom | undefined) => void;
  /** @internal On the controller, returns what a broker has said that it can hold. */
  readonly roomOf?: (nodeId: NodeId) => BrokerRoom | undefined;
  /** The controller does not answer this node: another one may have taken over. */
  doubtController(): void;
  /**
   * Runs a command, on whichever node the controller is; waits some seconds for one. Resolves when
   * its records are committed and in this node's image.
   * @throws MillraceError the command's wire error; `THROTTLING_QUOTA_EXCEEDED` when too many wait;
   *   `NOT_CONTROLLER` after `close`, or when no controller was there in time: nothing was done;
   *   `NETWORK_EXCEPTION` and `REQUEST_TIMED_OUT` when it is not known whether it took effect;
   *   `KAFKA_STORAGE_ERROR` when the metadata log failed
   */
  submit<N extends CommandName>(name: N, request: CommandRequest<N>): Promise<CommandResponse<N>>;
  /**
   * Lets another node decide, because this one is about to stop. Resolves when it does, or when
   * there is none.
   */
  resign(): Promise<void>;
  /** Waits for the commands already submitted; refuses new ones. Idempotent. */
  close(): Promise<void>;
}

/** How the metadata are decided, as this node knows it. */
export interface QuorumStatus {
  readonly controllerId: NodeId;
  /** The Raft term, which grows with each election. */
  readonly term: number;
  readonly voters: readonly Voter[];
  /** Which kinds of records the log may have. */
  readonly metadataVersion: number;
  /**
   * Where the log of the controller ends. Only the controller knows how far the voters are: else -1
   * and none.
   */
  readonly endOffset: Offset;
  readonly progress: readonly FollowerProgress[];
  /** How far this node has the log, committed or not. */
  readonly ownLogEnd: LogEnd;
}

/** A Raft message from one node to another. */
export interface QuorumMessage {
  readonly from: Voter;
  readonly to: Voter;
  readonly message: Message;
  /** Whole batches, back to back, behind an `append`. */
  readonly batches: Uint8Array;
  /** @internal The sender's present address, with a request for a vote. */
  readonly fromUrl?: string | undefined;
}

/** The requests that this node serves for other nodes. The connections between nodes carry it. */
export interface ControllerLink {
  /** -1 while it is not known. */
  readonly controllerId: NodeId;
  /**
   * Committed batches from `fromOffset` on, whole and back to back. Waits for the next one while
   * there is none, and then answers without after some seconds. `snapshot`: the log begins later;
   * fetch this one first.
   * @throws MillraceError `OFFSET_OUT_OF_RANGE` when this node does not know that much
   */
  fetchMetadata(fromOffset: Offset, signal: AbortSignalLike): Promise<MetadataBatches>;
  /** Bytes of the snapshot's file from `position` on; at least one while there are any. */
  fetchSnapshot(
    id: SnapshotId,
    position: number,
    signal: AbortSignalLike,
  ): Promise<{ readonly bytes: Uint8Array; readonly sizeBytes: number }>;
  /**
   * `endOffset`: an image that holds everything before it shows what the command did.
   * @throws MillraceError `NOT_CONTROLLER`: nothing was done
   */
  submit(name: CommandName, request: unknown): Promise<ForwardedAnswer>;
  /** Answered by messages of its own. */
  receive(message: QuorumMessage): void;
}

/** The requests that this node sends to others. */
export interface OtherNodes {
  /** Returns the link to another node. */
  at(nodeId: NodeId): Omit<ControllerLink, "controllerId" | "receive">;
  /**
   * Asks all nodes that are known who decides, and those at `urls`.
   * @throws MillraceError `NOT_CONTROLLER` when none of them knows
   */
  findController(urls?: readonly string[]): Promise<NodeId>;
  /**
   * Asks the same nodes how far they have the metadata log, committed or not.
   * @throws MillraceError `NOT_CONTROLLER` when none answers, with the reasons
   */
  findNewestLog(urls?: readonly string[]): Promise<NewestLog>;
  /** @internal Notes an address at which a node says that it is. */
  learnAddress?(nodeId: NodeId, url: string): void;
  /** It may get lost, and nothing is said of that. */
  send(message: QuorumMessage): void;
  /** Hears of each node whose process is gone. Returns the unsubscribe function. */
  onLost(listener: (nodeId: NodeId) => void): () => void;
}

export interface NewestLog extends LogEnd {
  readonly nodeId: NodeId;
}

export interface MetadataBatches {
  readonly batches: Uint8Array;
  /** Exclusive. */
  readonly committedOffset: Offset;
  readonly snapshot?: SnapshotId | undefined;
}

export interface ForwardedAnswer {
  readonly response: unknown;
  readonly endOffset: Offset;
}
