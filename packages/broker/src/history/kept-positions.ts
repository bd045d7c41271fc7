// Gives the positions that a coordinator stores their leader epochs, and takes lost records out of those
// that it hands out (ADR 30).

import type { ClusterMetadata } from "@millrace/controller";
import type { KeptPosition } from "@millrace/groups";
import { type LeaderEpoch, MillraceError, type NodeId } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { Extensions } from "../extensions.js";
import type { FreshMetadata } from "../nodes/fresh-metadata.js";
import type { NodeRequests } from "../nodes/node-requests.js";
import { type PartitionName, partitionKey } from "../util/partition-map.js";
import {
  EpochEnds,
  hasEnded,
  type LeaderOf,
  leadersIn,
  type PartitionEpoch,
} from "./epoch-ends.js";
import { SilentPeers } from "./silent-peers.js";

interface Services {
  readonly controller: Pick<ClusterMetadata, "image">;
  readonly extensions: Extensions;
  readonly freshMetadata: FreshMetadata;
  readonly nodes: NodeRequests;
  readonly runtime: { readonly clock: Clock };
}

export interface NewPosition extends PartitionName {
  readonly offset: number;
  /** It also knows records beyond its offset. */
  readonly isAhead?: boolean;
}

export class KeptPositions {
  readonly #broker: Services;
  readonly #ended: EpochEnds;
  /** How far the logs had come in their present epochs. That is no end of those epochs. */
  readonly #reached: EpochEnds;
  readonly #silent: SilentPeers<NodeId | "controller">;
  readonly #leaderOf: LeaderOf = (place) => leadersIn(this.#broker.controller.image)(place);

  constructor(broker: Services) {
    this.#broker = broker;
    this.#ended = EpochEnds.inOwnCluster(broker.nodes);
    this.#silent = new SilentPeers(broker.runtime.clock);
    this.#reached = EpochEnds.inOwnCluster({
      request: (nodeId, ...rest) =>
        this.#silent.ask(nodeId, () => broker.nodes.request(nodeId, ...rest)),
    });
  }

  /**
   * Resolves to the function that gives each position its partition's present leader epoch. One beyond its
   * log's end gets -1, because it waits for records that later leaders may write.
   */
  async stamp(
    positions: readonly NewPosition[],
  ): Promise<(place: PartitionName) => LeaderEpoch | undefined> {
    const places = positions.map((it) => ({ ...it, epoch: this.#presentEpoch(it) }));
    // An outdated epoch would count the records of later ones as lost. Its leader refuses the question.
    const doubtful = places.filter((it) => it.isAhead || it.offset > (this.#reached.get(it) ?? 0));
    for (const place of doubtful) {
      this.#reached.forget(place);
    }
    await this.#reached.ask(doubtful, this.#leaderOf);
    const ends = new Map(doubtful.map((place) => [place, this.#reached.get(place)]));
    const isCurrent = [...ends.values()].includes(undefined) && (await this.#isMetadataCurrent());
    const epochs = new Map(places.map((place) => [partitionKey(place), place.epoch]));
    for (const [place, end] of ends) {
      if (end === undefined) {
        epochs.set(partitionKey(place), isCurrent ? this.#presentEpoch(place) : -1);
      } else if (place.offset > (Number.isFinite(end) ? end : 0)) {
        epochs.set(partitionKey(place), -1);
      }
    }
    return (place) => epochs.get(partitionKey(place));
  }

  /** Asks the leaders what `fit` needs to know. It sends no request unless a leader has changed. */
  check(places: readonly PartitionEpoch[]): Promise<void> {
    const ended = places.filter((place) => hasEnded(place, this.#leaderOf));
    return this.#ended.ask(ended, this.#leaderOf);
  }

  /**
   * Returns the position without the records that its log has lost, and itself if there are none. While the
   * leader is away, its last response counts; without one, the result is undefined.
   */
  readonly fit = <Position extends KeptPosition>(position: Position): Position | undefined => {
    if (!hasEnded(position, this.#leaderOf)) {
      return position;
    }
    const end = this.#ended.get(position);
    return end === undefined
      ? undefined
      : this.#broker.extensions.truncateProgress?.(position, end);
  };

  #isMetadataCurrent(): Promise<boolean> {
    const confirm = async (): Promise<boolean> => {
      if (await this.#broker.freshMetadata.confirm()) {
        return true;
      }
      throw new MillraceError("REQUEST_TIMED_OUT");
    };
    return this.#silent.ask("controller", confirm).catch(() => false);
  }

  #presentEpoch({ partition, topicId }: PartitionName): LeaderEpoch {
    const topic = this.#broker.controller.image.topicsById.get(topicId);
    return topic?.partitions[partition]?.leaderEpoch ?? -1;
  }
}
