// Asks the leaders of partitions where a leader epoch ends in their logs (KIP-320). A position from
// that epoch which goes beyond its end counts lost records, whose offsets other records take.

import type { MetadataImage } from "@millrace/controller";
import {
  errorCode,
  type LeaderEpoch,
  type NodeId,
  type Offset,
  plainFetch,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { NodeRequests } from "../nodes/node-requests.js";
import { inParallel } from "../partitions/in-parallel.js";
import { UNCOMMITTED } from "../partitions/partition.js";
import { type PartitionName, partitionKey } from "../util/partition-map.js";

/** A leader that takes longer counts as away, so that it holds up no commit. */
const TIMEOUT_MS = 2_000;
const ENDS_MAX = 200_000;

export interface Leader {
  readonly leaderId: NodeId;
  readonly leaderEpoch: LeaderEpoch;
}

export interface PartitionEpoch extends PartitionName {
  readonly epoch: LeaderEpoch;
}

export type LeaderOf = (place: PartitionName) => Leader | undefined;
export type SendFetch = (
  nodeId: NodeId,
  request: RequestOf<"fetch">,
) => Promise<ResponseOf<"fetch">>;

interface End {
  /** The epoch of the leader that has responded. */
  readonly asOf: LeaderEpoch;
  readonly endOffset: Offset;
  /** False: the log lacks the epoch, and this is the end of an earlier one. */
  readonly isExact: boolean;
}

type Question = PartitionEpoch & Leader;

const keyOf = (place: PartitionEpoch): string => `${partitionKey(place)}/${place.epoch}`;

export const leadersIn =
  (image: MetadataImage): LeaderOf =>
  ({ partition, topicId }) => {
    const found = image.topicsById.get(topicId)?.partitions[partition];
    return found && found.leader >= 0
      ? { leaderId: found.leader, leaderEpoch: found.leaderEpoch }
      : undefined;
  };

export class EpochEnds {
  readonly #send: SendFetch;
  readonly #ends = new Map<string, End>();

  constructor(send: SendFetch) {
    this.#send = send;
  }

  static inOwnCluster(nodes: Pick<NodeRequests, "request">): EpochEnds {
    const options = { channel: "control", timeoutMs: TIMEOUT_MS } as const;
    return new EpochEnds(
      async (nodeId, request) => (await nodes.request(nodeId, "fetch", request, options)).body,
    );
  }

  /** Returns the last response about the epoch; undefined if no leader has responded. */
  get(place: PartitionEpoch): Offset | undefined {
    return this.#ends.get(keyOf(place))?.endOffset;
  }

  /** Whether the log has the epoch itself, up to `offset`. Only then are its earlier records known. */
  reaches(place: PartitionEpoch, offset: Offset): boolean {
    const end = this.#ends.get(keyOf(place));
    return end?.isExact === true && end.endOffset >= offset;
  }

  /**
   * Asks each leader once about each epoch. A leader that is away or refuses leaves `get` as it is.
   * The leader's own epoch ends at the present end of its log.
   */
  async ask(places: readonly PartitionEpoch[], leaderOf: LeaderOf): Promise<void> {
    if (this.#ends.size > ENDS_MAX) {
      this.#ends.clear();
    }
    const questions = new Map<string, Question>();
    for (const { epoch, partition, topicId } of places) {
      const place = { topicId, partition, epoch };
      const leader = leaderOf(place);
      if (leader !== undefined && this.#ends.get(keyOf(place))?.asOf !== leader.leaderEpoch) {
        const { leaderEpoch, leaderId } = leader;
        questions.set(keyOf(place), { ...place, leaderId, leaderEpoch });
      }
    }
    const byLeader = Map.groupBy([...questions.values()], ({ leaderId }) => leaderId);
    await inParallel([...byLeader], ([leaderId, led]) =>
      this.#askLeader(leaderId, led).catch(() => undefined),
    );
  }

  /** Makes the next `ask` repeat its question, because the leader's own epoch grows. */
  forget(place: PartitionEpoch): void {
    this.#ends.delete(keyOf(place));
  }

  /** A fetch beyond every log returns the end of its `lastFetchedEpoch`, in every release. */
  async #askLeader(leaderId: NodeId, led: readonly Question[]): Promise<void> {
    // A fetch names a partition only once.
    for (const [epoch, questions] of Map.groupBy(led, (it) => it.epoch)) {
      const wanted = questions.map(({ leaderEpoch, partition, topicId }) => ({
        topicId,
        partition,
        fetchOffset: Number.MAX_SAFE_INTEGER,
        currentLeaderEpoch: leaderEpoch,
        lastFetchedEpoch: epoch,
      }));
      const limits = { maxBytes: 1, maxWaitMs: 0, minBytes: 0, isolationLevel: UNCOMMITTED };
      const { partitions } = await this.#send(leaderId, plainFetch(limits, wanted));
      const results = new Map(partitions.map((result) => [partitionKey(result), result]));
      for (const question of questions) {
        const result = results.get(partitionKey(question));
        const endOffset = endIn(result);
        if (endOffset !== undefined) {
          // An empty log gets its first epoch with its first record, so it is asked again.
          const asOf = Number.isFinite(endOffset) ? question.leaderEpoch : -1;
          this.#ends.set(keyOf(question), {
            asOf,
            endOffset,
            isExact: result?.divergingEpoch === epoch,
          });
        }
      }
    }
  }
}

function endIn(result: ResponseOf<"fetch">["partitions"][number] | undefined): Offset | undefined {
  // A log without epochs has no records to compare.
  if (result?.errorCode === errorCode("OFFSET_OUT_OF_RANGE")) {
    return Number.POSITIVE_INFINITY;
  }
  return result?.errorCode === 0 && result.divergingEndOffset >= 0
    ? result.divergingEndOffset
    : undefined;
}

/** Whether a later leader can have lost records of the epoch. */
export const hasEnded = (place: PartitionEpoch, leaderOf: LeaderOf): boolean =>
  place.epoch >= 0 && place.epoch < (leaderOf(place)?.leaderEpoch ?? Number.POSITIVE_INFINITY);
