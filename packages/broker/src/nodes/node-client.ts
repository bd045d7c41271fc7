// This node's connections to the others: made when they are needed, made again at once when they
// break, and each proved by the cluster's secret before its first request.

import {
  AbortSource,
  type Answer,
  Backoff,
  BrokerConnection,
  ClusterIdentity,
  ConnectionPool,
  type ConnectionSettings,
  CorrelationIds,
  linkSignals,
  openRequest,
} from "@millrace/client-core";
import type { ErrorName } from "@millrace/protocol";
import {
  type ApiName,
  isMillraceError,
  MillraceError,
  type NodeId,
  type RequestOf,
} from "@millrace/protocol";
import { type AbortSignalLike, DialError, type ServerRuntime } from "@millrace/runtime";
import {
  BOUND_SECRET_MECHANISM,
  type ClusterSecret,
  mechanismAmong,
} from "../security/cluster-secret.js";
import type { NodeLinks, NodeRequestOptions, NodeRequests } from "./node-requests.js";
import { dialedUrl, nodeUrlOf } from "./node-url.js";

const CONNECT_TIMEOUT_MS = 2_000;
const REQUEST_TIMEOUT_MS = 30_000;
const BACKOFF_MS = 20;
const BACKOFF_MAX_MS = 1_000;
const MAX_FRAME_BYTES = 128 * 1024 * 1024;
/** The other side's own limit is shorter. */
const IDLE_MS = 3_600_000;

/** Before its id: how a node introduces itself to others. */
const NODE_NAME = "node";
export const isNodeName = (clientId: string | null): boolean =>
  clientId?.startsWith(`${NODE_NAME} `) === true;

export interface NodeClientOptions {
  readonly runtime: ServerRuntime;
  readonly nodeId: NodeId;
  readonly clusterId: string;
  readonly secret: ClusterSecret;
  /** Where a node is reached by others; undefined: not known. */
  readonly urlOf: (nodeId: NodeId) => string | undefined;
  /** @internal The node could not be reached at this result of `urlOf`. */
  readonly onFailedAddress?: ((nodeId: NodeId, url: string) => void) | undefined;
}

export class NodeClient implements NodeRequests {
  /** @internal */
  readonly links: NodeLinks = {
    lastMessageAtMs: (nodeId) => this.#pool.lastMessageAtMs(nodeId),
    cut: (nodeId, error) => this.#pool.giveUp(nodeId, error),
  };
  readonly #options: NodeClientOptions;
  readonly #pool: ConnectionPool;
  readonly #correlationIds = new CorrelationIds();
  /** Every dial listens to it, and Node would report a leak at the eleventh listener of its own signal. */
  readonly #closing = new AbortSource();
  readonly #lostListeners = new Set<(nodeId: NodeId) => void>();

  constructor(options: NodeClientOptions) {
    const { runtime, nodeId, clusterId, secret } = options;
    this.#options = options;
    this.#pool = new ConnectionPool({
      settings: settingsOf(runtime, { name: `${NODE_NAME} ${nodeId}`, clusterId, secret }),
      backoff: new Backoff({
        initialMs: BACKOFF_MS,
        maxMs: BACKOFF_MAX_MS,
        random: runtime.random,
      }),
      closing: this.#closing.signal,
      bootstrapUrls: () => [],
      resolveUrl: (other) => this.#resolveUrl(other),
      onUnreachable: (other, { cause }, dialed) => {
        if (dialed !== undefined) {
          options.onFailedAddress?.(other, nodeUrlOf(dialed));
        }
        if (cause instanceof DialError && (cause.code === "REFUSED" || cause.code === "REJECTED")) {
          this.#tellLost(other);
        }
      },
      onSilent: () => {},
      mendsItself: true,
    });
  }

  request<Name extends ApiName>(
    nodeId: NodeId,
    api: Name,
    body: RequestOf<Name>,
    options: NodeRequestOptions,
  ): Promise<Answer<Name>> {
    const { channel, records, signal, timeoutMs = REQUEST_TIMEOUT_MS } = options;
    return openRequest(
      api,
      body,
      { channel, signal, records: records === undefined ? undefined : [records] },
      {
        clock: this.#options.runtime.clock,
        correlationIds: this.#correlationIds,
        closing: this.#closing.signal,
        timeoutMs,
        send: (request) => this.#pool.toNode(nodeId, request),
      },
    ).catch((error: unknown) => {
      throw asAbsence(nodeId, error);
    });
  }

  onLost(listener: (nodeId: NodeId) => void): () => void {
    this.#lostListeners.add(listener);
    return () => this.#lostListeners.delete(listener);
  }

  /** Rejects what is pending with `CLOSED`, and resolves when every connection is gone. */
  async close(): Promise<void> {
    const error = new MillraceError("CLOSED", "this node is stopping");
    this.#closing.abort(error);
    await this.#pool.close(error);
  }

  async #resolveUrl(nodeId: NodeId): Promise<string> {
    const url = this.#options.urlOf(nodeId);
    if (url === undefined) {
      throw new MillraceError(
        "BROKER_NOT_AVAILABLE",
        `it is not known where node ${nodeId} is reached`,
        { details: { nodeId } },
      );
    }
    return dialedUrl(url);
  }

  #tellLost(nodeId: NodeId): void {
    for (const listener of [...this.#lostListeners]) {
      listener(nodeId);
    }
  }
}

/** The refusals of a node that has no cluster yet, or runs with another directory or secret. */
const linkErrors: ReadonlySet<ErrorName> = new Set<ErrorName>([
  "INCONSISTENT_CLUSTER_ID",
  "ILLEGAL_SASL_STATE",
  "SASL_AUTHENTICATION_FAILED",
  "UNSUPPORTED_SASL_MECHANISM",
]);

/**
 * Such a node counts as absent. Its refusal concerns the link between two brokers, and a client that
 * got it as its own error would give up.
 */
function asAbsence(nodeId: NodeId, error: unknown): unknown {
  if (!isMillraceError(error) || !linkErrors.has(error.code)) {
    return error;
  }
  const reason =
    error.code === "INCONSISTENT_CLUSTER_ID"
      ? "the node at its address has not joined this cluster"
      : error.reason;
  return new MillraceError(
    "BROKER_NOT_AVAILABLE",
    `broker ${nodeId} cannot be reached: ${reason}`,
    {
      cause: error,
      details: { ...error.details, nodeId },
    },
  );
}

export interface AskOptions<Name extends ApiName> {
  readonly runtime: ServerRuntime;
  readonly secret: ClusterSecret;
  readonly api: Name;
  readonly body: RequestOf<Name>;
  readonly signal: AbortSignalLike;
}

/**
 * One request to a node of which only the address is known, on a connection of its own.
 * @throws MillraceError as `NodeRequests.request`
 */
export async function askAt<Name extends ApiName>(
  url: string,
  options: AskOptions<Name>,
): Promise<Answer<Name>> {
  const { runtime, api, body, signal } = options;
  const connection = await openAt(url, options);
  try {
    return await openRequest(
      api,
      body,
      { signal },
      {
        clock: runtime.clock,
        correlationIds: new CorrelationIds(),
        closing: signal,
        timeoutMs: REQUEST_TIMEOUT_MS,
        send: (request) => connection.send(request),
      },
    );
  } finally {
    connection.close(new MillraceError("CLOSED"));
  }
}

/**
 * A proved connection to the node at this address, whichever it is and whatever its cluster. To be
 * closed.
 */
export function openAt(
  url: string,
  { runtime, secret, signal }: Pick<AskOptions<ApiName>, "runtime" | "secret" | "signal">,
): Promise<BrokerConnection> {
  const settings = settingsOf(runtime, { name: "a node", clusterId: null, secret });
  // Node warns of more than ten listeners on one signal, and a cluster may have more nodes.
  const own = linkSignals([signal]);
  return BrokerConnection.open(settings, dialedUrl(url), own.signal).finally(own.unlink);
}

function settingsOf(
  runtime: ServerRuntime,
  self: {
    readonly name: string;
    readonly clusterId: string | null;
    readonly secret: ClusterSecret;
  },
): ConnectionSettings {
  return {
    runtime,
    clientId: self.name,
    identity: new ClusterIdentity(self.clusterId),
    connectTimeoutMs: CONNECT_TIMEOUT_MS,
    maxFrameBytes: MAX_FRAME_BYTES,
    connectionMaxIdleMs: IDLE_MS,
    live: new Set(),
    // The proof identifies the peer, so nodes need no common certificate authority.
    isNode: true,
    authenticate: async (step, { mechanisms, security }) => {
      const mechanism = mechanismAmong(mechanisms, { security });
      const isBound = mechanism === BOUND_SECRET_MECHANISM;
      const proof = self.secret.dial(isBound ? security?.channelBinding : undefined);
      try {
        await proof.run(async (authBytes) => (await step(mechanism, authBytes)).authBytes);
        return undefined;
      } catch (error) {
        throw proof.hasReachedItself ? ownAddressError() : error;
      } finally {
        proof.end();
      }
    },
  };
}

const ownAddressError = (): MillraceError =>
  new MillraceError("INVALID_ARGUMENT", "this address is the node's own", {
    details: { isOwnAddress: true },
  });

/** Whether a connection failed because the node has dialed itself. */
export const isOwnAddress = (error: unknown): boolean =>
  isMillraceError(error) && error.details["isOwnAddress"] === true;
