// The other nodes, as the metadata of this one needs them: found through any that answers, asked
// and followed over the connections between nodes.

import {
  type CommandName,
  type ControllerLink,
  type ForwardedAnswer,
  METADATA_TOPIC_ID,
  type MetadataBatches,
  type NewestLog,
  type OtherNodes,
  type QuorumMessage,
} from "@millrace/controller";
import {
  encodeCbor,
  errorName,
  isMillraceError,
  MillraceError,
  type NodeId,
  type Offset,
  plainFetch,
  reasonOf,
} from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { Budget } from "@millrace/runtime";
import type { SnapshotId } from "@millrace/storage";
import { decodePlain } from "./command-codec.js";
import type { FoundController, FoundLog } from "./find-controller.js";
import type { NodeRequests } from "./node-requests.js";
import { raftBody } from "./raft-codec.js";

const FETCH_BYTES_MAX = new Budget("metadata.fetch.bytes", 1024 * 1024);
/** The other node answers at the latest after this time; see `ControllerLink.fetchMetadata`. */
const FETCH_WAIT_MS = 10_000;
const FETCH_TIMEOUT_MS = 15_000;
/** Nothing was sent, or the node is starting or stopping. */
const untaken: ReadonlySet<string> = new Set(["CONNECTION_FAILED", "BROKER_NOT_AVAILABLE"]);
/** After this time a message of Raft is of no use any more. */
const RAFT_TIMEOUT_MS = 2_000;

export interface RemoteNodesOptions {
  readonly nodeId: NodeId;
  readonly requests: NodeRequests;
  /**
   * Asks the nodes that are known, and those at `urls`.
   * @throws MillraceError when none of them knows the controller
   */
  readonly find: (urls: readonly string[]) => Promise<FoundController>;
  /** Asks the same nodes for theirs. @throws MillraceError when none answers */
  readonly findNewestLog: (urls: readonly string[]) => Promise<FoundLog>;
  /** @internal Receives each address at which a node is found, or says that it is. */
  readonly onAddress?: ((nodeId: NodeId, url: string) => void) | undefined;
  /** @internal Returns this node's own address, which goes out with each request for a vote. */
  readonly ownUrl?: (() => string | undefined) | undefined;
}

export class RemoteNodes implements OtherNodes {
  readonly #options: RemoteNodesOptions;
  #found: Pick<FoundController, "nodeId" | "url"> | undefined;

  constructor(options: RemoteNodesOptions) {
    this.#options = options;
  }

  /** Returns the node's address, if the last search found this node. It may have moved since. */
  urlOf(nodeId: NodeId): string | undefined {
    return this.#found?.nodeId === nodeId ? this.#found.url : undefined;
  }

  async findController(urls: readonly string[] = []): Promise<NodeId> {
    const { nodeId, url } = await this.#options.find(urls);
    this.learnAddress(nodeId, url);
    return nodeId;
  }

  async findNewestLog(urls: readonly string[] = []): Promise<NewestLog> {
    const { url, ...newest } = await this.#options.findNewestLog(urls);
    this.learnAddress(newest.nodeId, url);
    return newest;
  }

  /** @internal */
  learnAddress(nodeId: NodeId, url: string): void {
    this.#found = { nodeId, url };
    this.#options.onAddress?.(nodeId, url);
  }

  at(nodeId: NodeId): RemoteNode {
    return new RemoteNode(nodeId, this.#options);
  }

  send({ batches: records, ...message }: QuorumMessage): void {
    const { ownUrl, requests } = this.#options;
    // The voter needs this address for its response, if this node has moved while no controller ran.
    const fromUrl = message.message.kind === "vote" ? ownUrl?.() : undefined;
    const options = { channel: "raft", records, timeoutMs: RAFT_TIMEOUT_MS } as const;
    requests.request(message.to.nodeId, "raft", raftBody(message, fromUrl), options).catch(() => {
      // Raft bears the loss of messages.
    });
  }

  onLost(listener: (nodeId: NodeId) => void): () => void {
    return this.#options.requests.onLost(listener);
  }
}

class RemoteNode implements Omit<ControllerLink, "controllerId" | "receive"> {
  readonly #nodeId: NodeId;
  readonly #options: RemoteNodesOptions;

  constructor(nodeId: NodeId, options: RemoteNodesOptions) {
    this.#nodeId = nodeId;
    this.#options = options;
  }

  async fetchMetadata(fromOffset: Offset, signal: AbortSignalLike): Promise<MetadataBatches> {
    const { nodeId: replicaId } = this.#options;
    const request = plainFetch(
      { replicaId, maxWaitMs: FETCH_WAIT_MS, maxBytes: FETCH_BYTES_MAX.limit, isolationLevel: 0 },
      [{ topicId: METADATA_TOPIC_ID, partition: 0, fetchOffset: fromOffset }],
    );
    const { body, records } = await this.#options.requests.request(this.#nodeId, "fetch", request, {
      channel: "control",
      timeoutMs: FETCH_TIMEOUT_MS,
      signal,
    });
    const [answer] = body.partitions;
    if (answer === undefined) {
      throw new MillraceError(
        "PROTOCOL_VIOLATION",
        "the other node responded without the metadata",
      );
    }
    const committedOffset = answer.highWatermark;
    if (answer.divergingEndOffset >= 0) {
      const snapshot = { endOffset: answer.divergingEndOffset, epoch: answer.divergingEpoch };
      return { batches: records, committedOffset, snapshot };
    }
    if (answer.errorCode !== 0) {
      throw new MillraceError(errorName(answer.errorCode), answer.errorMessage ?? undefined);
    }
    return { batches: records, committedOffset };
  }

  async fetchSnapshot(
    id: SnapshotId,
    position: number,
    signal: AbortSignalLike,
  ): Promise<{ readonly bytes: Uint8Array; readonly sizeBytes: number }> {
    const { body, records } = await this.#options.requests.request(
      this.#nodeId,
      "fetchSnapshot",
      { endOffset: id.endOffset, epoch: id.epoch, position },
      { channel: "control", signal },
    );
    return { bytes: records, sizeBytes: body.sizeBytes };
  }

  async submit(command: CommandName, request: unknown): Promise<ForwardedAnswer> {
    try {
      const { body } = await this.#options.requests.request(
        this.#nodeId,
        "envelope",
        { command, request: encodeCbor(request) },
        { channel: "control" },
      );
      return { response: decodePlain(body.response), endOffset: body.endOffset };
    } catch (error) {
      const wasTaken = !isMillraceError(error) || !untaken.has(error.code);
      throw wasTaken
        ? error
        : new MillraceError(
            "NOT_CONTROLLER",
            `the controller, node ${this.#nodeId}, cannot be reached: ${reasonOf(error)}`,
            { cause: error },
          );
    }
  }
}
