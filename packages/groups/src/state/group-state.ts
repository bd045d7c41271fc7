// The coordinator's state of its groups. The records in the log make all of it, but for what is
// marked as volatile. members/settle.ts explains how a partition changes its owner.

import type { Store, StoreMap } from "@millrace/coordinator";
import type {
  GroupRecordBody,
  ProducerEpoch,
  ProducerId,
  RequestOf,
  TimestampMs,
  TopicId,
} from "@millrace/protocol";
import type { GroupsConfig } from "../groups-config.js";
import type { OwnedPartitions, TopicPartitions } from "../partitions.js";

export type Member = GroupRecordBody<"member">;
export type QueueDefaults = NonNullable<GroupRecordBody<"group">["share"]>;
export type CommittedOffset = GroupRecordBody<"offset"> & {
  readonly committedAtMs: TimestampMs;
  /** The first commit of this offset. It is only for display. */
  readonly reachedAtMs: TimestampMs;
};

/** A member's current assignment. */
export interface Holding {
  /** Changes with `partitions`: a member that names another epoch has not received them yet. */
  readonly epoch: number;
  /** The partitions that it may consume. */
  readonly partitions: readonly OwnedPartitions[];
  /**
   * The partitions that it was told to release. The member still owns these until it acknowledges
   * the revocation.
   */
  readonly releasing: readonly OwnedPartitions[];
  /** Volatile: the command id of its newest heartbeat; 0: none yet. */
  readonly heartbeat: number;
  /** Volatile, in a share group: its topics have changed since the last response to a heartbeat. */
  readonly hasTopicNews?: boolean;
}

/**
 * A name and opaque bytes: what a member of a classic group can do, and its metadata for the
 * leader.
 */
export interface ClassicProtocol {
  readonly name: string;
  readonly metadata: Uint8Array;
}

/** A member that speaks Kafka's classic protocol. */
export interface ClassicMember {
  readonly instanceId: string | null;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** The best first. After a failover only the one that the group uses is known. */
  readonly protocols: readonly ClassicProtocol[];
  readonly assignment: Uint8Array;
  /** Volatile: the round for which it joined last. */
  readonly round: number;
  /** Volatile: the command ids of its newest JoinGroup and SyncGroup; 0: none. */
  readonly join: number;
  readonly sync: number;
}

/**
 * Where a classic group is. `"preparing"`: its members join. `"completing"`: they wait for the
 * partitions that their leader assigns. `"stable"`: they have them. `"empty"`: there are none.
 */
export interface ClassicRound {
  readonly phase: "empty" | "preparing" | "completing" | "stable";
  /** Volatile: the number of the present rebalance. */
  readonly round: number;
  /** Volatile: by the monotonic clock. */
  readonly startedAtMs: number;
  /** Volatile: the group had no members before. */
  readonly isFirst: boolean;
  readonly protocolType: string;
  /** "" until one is chosen. */
  readonly protocol: string;
  readonly leader: string;
}

/** The connection that a request came on. */
export interface ClientInfo {
  /** Later connections to this broker have higher numbers. */
  readonly connection: number;
  /** The name that the user gave the client; null: none. */
  readonly clientId: string | null;
  readonly clientHost: string;
  /** Its members stay until their sessions end, though it closes: those of Kafka's clients. */
  readonly keepsSessions?: boolean;
}

/** Volatile: the state of a member's last heartbeat. */
export interface Session {
  /** Where its last request came from. */
  readonly client: ClientInfo;
  /** Whether that connection stands. */
  readonly isConnected: boolean;
  /** What its last heartbeat has said of paused and busy partitions; absent if it reports none. */
  readonly held?: HeldPartitions;
  /** The waits of its last heartbeat; absent if it states none. */
  readonly stated?: StatedWaits | undefined;
  /** A queue's worker has paused itself. */
  readonly isPaused?: boolean | undefined;
}

interface StatedWaits {
  readonly waits: NonNullable<RequestOf<"consumerGroupHeartbeat">["waits"]>;
  /** The times of the member's last and first statement, by the monotonic clock. */
  readonly atMs: number;
  readonly firstAtMs: number;
}

export type HeldPartitions = RequestOf<"consumerGroupHeartbeat">["held"];

/** A member has ended its subscription, left, or been removed, while it had these partitions. */
export interface Departure {
  readonly atMs: TimestampMs;
  readonly partitions: readonly TopicPartitions[];
}

export interface Group {
  /** Grows with every change of members and holdings. */
  readonly epoch: number;
  /** When a member was last removed, or the group was made. */
  readonly changedAtMs: TimestampMs;
  /** Volatile: when members were last assigned partitions, by the monotonic clock. */
  readonly assignedAtMs: number;
  /** Each member's subscription and settings. This map and the next three are by member id. */
  readonly members: StoreMap<string, Member>;
  /** The partitions that the assignor wants each member to have. */
  readonly targets: StoreMap<string, readonly TopicPartitions[]>;
  /** The partitions that each member owns now. They follow the targets step by step. */
  readonly holdings: StoreMap<string, Holding>;
  readonly sessions: StoreMap<string, Session>;
  /** The last few, for health. A failover loses those whose records have been compacted. */
  readonly departures: readonly Departure[];
  readonly offsets: StoreMap<TopicId, StoreMap<number, CommittedOffset>>;
  /** Undefined: the members speak Millrace's own protocol. `epoch` is the generation. */
  readonly classic: ClassicRound | undefined;
  readonly classicMembers: StoreMap<string, ClassicMember>;
  /** The settings of a share group; undefined for other kinds. */
  readonly share?: QueueDefaults | undefined;
}

/** Counts the members of both kinds; a group has only one kind. */
export const memberCountOf = ({ classicMembers, members }: Group): number =>
  members.size + classicMembers.size;

/** Offsets of a transaction that is open, in one group. */
export interface PendingOffsets extends GroupRecordBody<"pending"> {
  readonly groupId: string;
  readonly producerId: ProducerId;
}

export interface GroupState {
  readonly config: GroupsConfig;
  /** Returns the bytes of memory of the groups on this node's other shards. */
  readonly filledElsewhere: () => number;
  /** Returns why the node has no memory for more groups, whatever `stateBytesMax` allows. */
  readonly memoryProblem: () => string | undefined;
  readonly store: Store;
  readonly groups: StoreMap<string, Group>;
  /** By producer and group. */
  readonly pendingOffsets: StoreMap<string, PendingOffsets>;
  /** The parked jobs of queues, by `pagesKey` and then by page. A page may be loaded before its group. */
  readonly pages: StoreMap<string, StoreMap<number, GroupRecordBody<"page">>>;
  /** The memory of each group's pages. */
  readonly pageBytes: StoreMap<string, number>;
  /** The token buckets of slow rate limits, by group. Like the limits, they outlast their groups. */
  readonly buckets: StoreMap<string, GroupRecordBody<"bucket">>;
  /**
   * Volatile: producers whose transactions ended a while ago, each with the epoch of its next one.
   * Requests with an older epoch are too late.
   */
  readonly endedEpochs: StoreMap<ProducerId, ProducerEpoch>;
  /**
   * Volatile: groups whose members, or what they want, changed since their partitions were last
   * assigned, each with the number of that change. `NEWS` has the number of the last one.
   */
  readonly unassigned: StoreMap<string, number>;
  /**
   * Volatile: the command id of the newest JoinGroup that was seen; one entry. An older one is
   * decided again.
   */
  readonly joins: StoreMap<"newest", number>;
  /** The estimated bytes that clients have filled, as a single entry. */
  readonly usage: StoreMap<"bytes", number>;
  /** Volatile: how steady the wall clock is; one entry. */
  readonly clock: StoreMap<"clock", WallClock>;
}

export interface WallClock {
  /** The wall clock less the monotonic one, in milliseconds, when last seen. */
  readonly aheadMs: number;
  /** By the monotonic clock: since when it has not jumped. */
  readonly steadySinceMs: number;
}

/** No group has this id. */
export const NEWS = "";

export function createGroupState(
  store: Store,
  {
    config,
    filledElsewhere,
    memoryProblem,
  }: Pick<GroupState, "config" | "filledElsewhere" | "memoryProblem">,
): GroupState {
  return {
    config,
    filledElsewhere,
    memoryProblem,
    store,
    groups: store.map("groups"),
    pendingOffsets: store.map("pending offsets"),
    pages: store.map("pages"),
    pageBytes: store.map("page bytes"),
    buckets: store.map("buckets"),
    endedEpochs: store.map("ended epochs"),
    unassigned: store.map("unassigned"),
    joins: store.map("joins"),
    usage: store.map("usage"),
    clock: store.map("clock"),
  };
}

export function createGroup(store: Store, groupId: string): Group {
  return {
    epoch: 0,
    changedAtMs: 0,
    assignedAtMs: Number.NEGATIVE_INFINITY,
    members: store.map(`members/${groupId}`),
    targets: store.map(`targets/${groupId}`),
    holdings: store.map(`holdings/${groupId}`),
    sessions: store.map(`sessions/${groupId}`),
    departures: [],
    offsets: store.map(`offsets/${groupId}`),
    classic: undefined,
    classicMembers: store.map(`classic/${groupId}`),
  };
}

/** One partition of one queue. */
export interface QueuePlace {
  readonly groupId: string;
  readonly topicId: TopicId;
  readonly partition: number;
}

export const pagesKey = ({ groupId, partition, topicId }: QueuePlace): string =>
  `${topicId}/${partition}/${groupId}`;
