// Asks other brokers for the leader epochs in their metadata. Concurrent questions to one broker share
// a request, so readers cannot crowd out the heartbeats on the same connection.

import type { LeaderEpoch, NodeId, TopicId } from "@millrace/protocol";
import { SharedRun } from "@millrace/runtime";
import type { NodeRequests } from "../nodes/node-requests.js";

const REQUEST_OPTIONS = { channel: "control", timeoutMs: 1_000 } as const;

export interface EpochReport {
  /** The epoch of each partition, for the topics that the broker knows. */
  readonly epochs: ReadonlyMap<TopicId, readonly LeaderEpoch[]>;
  /** The broker has a controller, and nothing keeps it from following the metadata. */
  readonly isCurrent: boolean;
}

interface Peer {
  /** The topics of the next request. */
  readonly wanted: Set<TopicId>;
  readonly round: SharedRun<EpochReport | undefined>;
}

export class PeerEpochs {
  readonly #nodes: Pick<NodeRequests, "request">;
  readonly #peers = new Map<NodeId, Peer>();

  constructor(nodes: Pick<NodeRequests, "request">) {
    this.#nodes = nodes;
  }

  /** Resolves to undefined if the broker does not respond, or its release lacks the request. */
  ask(nodeId: NodeId, topicIds: Iterable<TopicId>): Promise<EpochReport | undefined> {
    const peer = this.#peers.get(nodeId) ?? this.#add(nodeId);
    for (const topicId of topicIds) {
      peer.wanted.add(topicId);
    }
    return peer.round.run();
  }

  #add(nodeId: NodeId): Peer {
    const wanted = new Set<TopicId>();
    const round = new SharedRun(() => this.#send(nodeId, wanted).catch(() => undefined));
    const peer = { wanted, round };
    this.#peers.set(nodeId, peer);
    return peer;
  }

  async #send(nodeId: NodeId, wanted: Set<TopicId>): Promise<EpochReport> {
    const request = { topicIds: [...wanted] };
    wanted.clear();
    const { body } = await this.#nodes.request(nodeId, "leaderEpochs", request, REQUEST_OPTIONS);
    return {
      epochs: new Map(body.topics.map(({ epochs, topicId }) => [topicId, epochs])),
      isCurrent: body.isCurrent,
    };
  }
}
