// The other cluster as a mirror reads it, whether it is Millrace or Apache Kafka.

import type { Mirror } from "@millrace/controller";
import type { NodeId, ResponseOf } from "@millrace/protocol";
import type { SendFetch } from "../../../history/epoch-ends.js";
import type { GroupOffset } from "../../cluster-requests.js";
import type { QueueDefaults } from "../../queues/shared.js";
import type { DelayLogEnd } from "../../scheduling/shared.js";
import type { RemoteCut } from "./remote-cut.js";

type DescribedTopic = ResponseOf<"describeMirrorSource">["topics"][number];

export type SourcePartition = DescribedTopic["partitions"][number] & { readonly leaderId: NodeId };

export interface SourceTopic extends Omit<DescribedTopic, "partitions" | "partitionCount"> {
  /** By partition number; undefined while its leader does not respond. */
  readonly partitions: readonly (SourcePartition | undefined)[];
}

export interface SourceView {
  readonly clusterId: string;
  /** Changes with the schema registry; -1 if it has no schemas, or no leader. */
  readonly schemasEndOffset: number;
  readonly topics: ReadonlyMap<string, SourceTopic>;
}

export interface WantedPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly partition: number;
  readonly offset: number;
  /** The source refuses the fetch in any other epoch, so that no election goes unnoticed. */
  readonly leaderEpoch: number;
}

export interface FetchedPartition {
  readonly errorCode: number;
  readonly errorMessage?: string | null;
  readonly highWatermark: number;
  readonly logStartOffset: number;
  /** Batches as the source stores them; the last one may be incomplete. The caller owns them. */
  readonly records: Uint8Array;
}

export type SourceOffset = Omit<GroupOffset, "topicId"> & {
  /** Undefined for a topic outside the view. */
  readonly topic: string | undefined;
  /** Retention has stopped waiting for the group in this topic. */
  readonly hasEndedHold?: boolean;
  /** Set if the source has lost records that the position knew: its former offset and leader epoch. */
  readonly beforeLoss?: { readonly offset: number; readonly leaderEpoch: number } | undefined;
};

export interface SourceGroup {
  readonly groupId: string;
  readonly isQueue: boolean;
  /** Fetches the group's offsets. A source without settings omits those outside `view`. */
  offsets(view: SourceView): Promise<readonly SourceOffset[]>;
  /** Fetches the start and the isolation that a queue's first member chose, if the source tells. */
  queueDefaults?(): Promise<QueueDefaults | undefined>;
}

/** The source's schema registry, as far as the mirror's login may read it. */
export interface SourceRegistry {
  /** Returns the present `SourceView.schemasEndOffset`. */
  endOffset(): Promise<number>;
  /** Sends a GET. Returns undefined for a 404, and rejects with a login fault for a 403. */
  get(path: string): Promise<unknown>;
}

/** Each call makes one attempt, and rejects with a `MillraceError`. */
export interface Source {
  /** Describes the mirror's topics. Rejects if the address leads to another cluster. */
  describe(pattern?: string): Promise<SourceView>;
  /** Long-polls one broker. Returns the results in the order of `wanted`. */
  fetch(
    nodeId: NodeId,
    wanted: readonly WantedPartition[],
    maxBytes: number,
  ): Promise<readonly (FetchedPartition | undefined)[]>;
  /** Lists the groups that the mirror's login may see. */
  groups(): Promise<readonly SourceGroup[]>;
  /** Sends a fetch that returns at once. */
  readonly sendFetch?: SendFetch;
  /** Makes topics read-only for the mirror's promotion; no topics: ends that. */
  block?(
    mirror: Mirror,
    topicIds: readonly string[],
    handOver?: readonly DelayLogEnd[],
  ): Promise<void>;
  /** Takes a cut of the mirror's topics. The caller must release it. */
  takeCut?(): Promise<RemoteCut>;
  /** Returns the settings of the groups that have some, the objects of the queues, and the groups that have expired. */
  groupMetadata?(): Promise<
    Pick<ResponseOf<"describeMirrorSource">, "expiredGroups" | "groupConfigs" | "queues">
  >;
  readonly registry?: SourceRegistry;
  close(): Promise<void>;
}

export const CLIENT_ID = "millrace-mirror";
export const REQUEST_TIMEOUT_MS = 5_000;
export const TRANSFER_TIMEOUT_MS = 30_000;
export const FETCH_WAIT_MS = 500;
/** Holds the largest batch that a topic can take. */
export const FRAME_BYTES_MAX = 320 * 1024 * 1024;
