// How a node asks any node of its cluster.

import type { Answer } from "@millrace/client-core";
import { type ApiName, MillraceError, type NodeId, type RequestOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/**
 * Each channel to a node is a connection of its own: elections wait for nothing, heartbeats and
 * commands never wait behind records, and replicas that are in sync never wait behind those that
 * catch up. Requests for HTTP clients have two more: one for work, and one for long polls. Searches
 * for record ids never wait behind the batches that wait for them.
 */
export type NodeChannelName =
  "raft" | "control" | "replica" | "catch-up" | "record-ids" | "clients" | "client-waits";

export interface NodeRequestOptions {
  readonly channel: NodeChannelName;
  /**
   * Record batches that travel behind the body; not copied, so they must not change until the
   * response.
   */
  readonly records?: Uint8Array | undefined;
  /**
   * From the call to the response, connecting included. Default 30 s. A request to this node has
   * no limit, because its response cannot be lost.
   */
  readonly timeoutMs?: number | undefined;
  readonly signal?: AbortSignalLike | undefined;
}

export interface NodeRequests {
  /**
   * One attempt. Requests of one channel to one node are sent in the order of the calls.
   * A broker's `nodes` also accepts its own id, and then starts the handler synchronously.
   * @throws MillraceError `CONNECTION_FAILED` (never sent), `NETWORK_EXCEPTION` and
   *   `REQUEST_TIMED_OUT` (the outcome is unknown), `BROKER_NOT_AVAILABLE` (no such node),
   *   `ABORTED`, `CLOSED`, or the error that the node answered with.
   */
  request<Name extends ApiName>(
    nodeId: NodeId,
    api: Name,
    body: RequestOf<Name>,
    options: NodeRequestOptions,
  ): Promise<Answer<Name>>;
  /**
   * Subscribes to nodes that refuse connections, because their process has ended or is restarting.
   * Returns the unsubscribe function.
   */
  onLost(listener: (nodeId: NodeId) => void): () => void;
  /** @internal Absent if the requests use no connections. */
  readonly links?: NodeLinks | undefined;
}

/** This node's connections to another node, all channels together. */
export interface NodeLinks {
  /** Returns the monotonic time of the node's last message. */
  lastMessageAtMs(nodeId: NodeId): number;
  /** Fails the requests in flight to the node. Later requests connect again. */
  cut(nodeId: NodeId, error: MillraceError): void;
}

/** The requests of a node without the cluster's secret, which has no other nodes. */
export const noNodes: NodeRequests = {
  request: (nodeId) =>
    Promise.reject(
      new MillraceError(
        "BROKER_NOT_AVAILABLE",
        `node ${nodeId} cannot be asked: this node has no cluster secret`,
      ),
    ),
  onLost: () => () => {},
};
