// The bootstrap listener: serves nodes that prove the secret, before this node's broker runs.
// Before it belongs to a cluster: who it is, and that it has none. Later: its part in deciding the
// metadata, without which no broker of the cluster can start.

import type { ClusterMetadata } from "@millrace/controller";
import {
  type ApiName,
  apiName,
  apis,
  BROKER_SOFTWARE,
  type CborItem,
  correlationIdOf,
  decodeRequestFrame,
  encodeErrorResponse,
  encodeResponse,
  MillraceError,
  NODE_FRAME_BYTES_MAX,
  PRE_HELLO_FRAME_BYTES_MAX,
  type RequestFrame,
  type RequestOf,
  type ResponseOf,
} from "@millrace/protocol";
import type { AcceptedConnection, ConnectionEvents, ServerRuntime, Timer } from "@millrace/runtime";
import type { HandlerResponse } from "../handlers/base/handler.js";
import {
  brokerHeartbeat,
  envelope,
  fetchMetadata,
  fetchSnapshot,
  isMetadataFetch,
  type NodeCall,
  type NodeServices,
  raft,
} from "../handlers/cluster/nodes.js";
import { FOUNDING_NODE_ID, WAITING_NODE_ID } from "../nodes/node-url.js";
import { refuseOutdatedPeer } from "../nodes/outdated-peers.js";
import {
  type AcceptingProof,
  type ClusterSecret,
  mechanismFor,
} from "../security/cluster-secret.js";
import { wireErrorOf } from "../util/wire-error.js";

const VISIT_MS = 10_000;
/** Beyond this the one that has stayed longest is sent away. */
const VISITORS_MAX = 100;
const CLOSE_POLICY_VIOLATION = 1008;
const IN_FLIGHT_MAX = 100;

export interface BootstrapListenerOptions {
  readonly runtime: Pick<ServerRuntime, "clock">;
  readonly secret: ClusterSecret;
  readonly softwareVersion: string;
}

/** The node has a cluster, and its broker is about to start. */
export interface BootstrapMember extends NodeServices {
  readonly clusterId: string;
  readonly controller: ClusterMetadata;
  /** Where nodes reach a node; undefined: not known. */
  urlOf(nodeId: number): string | undefined;
}

interface Visitor {
  readonly connection: AcceptedConnection;
  readonly timer: Timer;
  readonly closeCallbacks: Set<() => void>;
  proof: AcceptingProof | undefined;
  isNode: boolean;
}

export class BootstrapListener {
  /** This node founds the cluster, as soon as all others have said that they have none. */
  isFounding = false;
  /** Undefined while it has no cluster. */
  member: BootstrapMember | undefined;
  readonly #options: BootstrapListenerOptions;
  readonly #visitors = new Set<Visitor>();

  constructor(options: BootstrapListenerOptions) {
    this.#options = options;
  }

  accept(connection: AcceptedConnection): ConnectionEvents {
    const { clock } = this.#options.runtime;
    const visitor: Visitor = {
      connection,
      timer: clock.setTimer(VISIT_MS, () => connection.terminate()),
      closeCallbacks: new Set(),
      proof: undefined,
      isNode: false,
    };
    const [oldest] = [...this.#visitors].filter(({ isNode }) => !isNode);
    if (this.#visitors.size >= VISITORS_MAX) {
      oldest?.connection.terminate();
    }
    this.#visitors.add(visitor);
    return {
      onMessage: (message, releaseRequest) => {
        void this.#answer(visitor, message).finally(() => releaseRequest?.());
      },
      onClose: () => {
        visitor.timer.cancel();
        this.#visitors.delete(visitor);
        for (const tell of visitor.closeCallbacks) {
          tell();
        }
      },
    };
  }

  /** From now on the broker itself answers: nodes come again. */
  close(): void {
    for (const { connection } of this.#visitors) {
      connection.close(1000, "the broker serves now");
    }
  }

  async #answer(visitor: Visitor, message: Uint8Array): Promise<void> {
    const { connection } = visitor;
    try {
      const frame = decodeRequestFrame(message);
      connection.send(await this.#served(visitor, frame));
    } catch (error) {
      const { error: name, message: text } = wireErrorOf(error);
      connection.send(encodeErrorResponse(correlationIdOf(message) ?? 0, name, text));
      if (!visitor.isNode) {
        connection.close(CLOSE_POLICY_VIOLATION, name);
      }
    }
  }

  async #served(visitor: Visitor, frame: RequestFrame): Promise<readonly Uint8Array[]> {
    const { apiKey, correlationId, body } = frame;
    const api = apiName(apiKey);
    if (api === "hello") {
      const request = body.as(apis.hello.request, "body");
      refuseOutdatedPeer(request);
      return encodeResponse(
        "hello",
        correlationId,
        this.#hello(visitor.connection, request.clusterId),
      );
    }
    if (api === "authenticate") {
      const { authBytes } = body.as(apis.authenticate.request, "body");
      const answer = { authBytes: this.#authenticate(visitor, authBytes), sessionLifetimeMs: 0 };
      return encodeResponse("authenticate", correlationId, answer);
    }
    const { member } = this;
    if (api === undefined || member === undefined || !visitor.isNode) {
      throw new MillraceError(
        "BROKER_NOT_AVAILABLE",
        member === undefined ? "the node has no cluster yet" : "the broker is starting",
      );
    }
    const call: NodeCall = {
      records: frame.records,
      releaseRequest: () => undefined,
      caller: {
        whenClosed: (callback) => {
          visitor.closeCallbacks.add(callback);
          return () => visitor.closeCallbacks.delete(callback);
        },
      },
    };
    return await serve(api, member, { body, call, correlationId });
  }

  #authenticate(visitor: Visitor, authBytes: Uint8Array): Uint8Array {
    if (visitor.proof === undefined) {
      visitor.proof = this.#options.secret.accept(authBytes, visitor.connection);
      return visitor.proof.nonce;
    }
    const answer = visitor.proof.answer(authBytes);
    if (this.member !== undefined) {
      visitor.isNode = true;
      visitor.timer.cancel();
      visitor.connection.setMaxFrameBytes(NODE_FRAME_BYTES_MAX);
    }
    return answer;
  }

  #hello(connection: AcceptedConnection, expectedId: string | null): ResponseOf<"hello"> {
    const { member } = this;
    if (member !== undefined && expectedId !== null && expectedId !== member.clusterId) {
      throw new MillraceError(
        "INCONSISTENT_CLUSTER_ID",
        `this is cluster ${member.clusterId}, not the one expected; a broker that is started with another data directory is another cluster`,
      );
    }
    const isMember = member !== undefined;
    const maxFrameBytes = isMember ? NODE_FRAME_BYTES_MAX : PRE_HELLO_FRAME_BYTES_MAX;
    return {
      software: BROKER_SOFTWARE,
      softwareVersion: this.#options.softwareVersion,
      clusterId: member?.clusterId ?? "",
      nodeId: member?.nodeId ?? (this.isFounding ? FOUNDING_NODE_ID : WAITING_NODE_ID),
      apis: Object.values(apis)
        .filter(({ caller }) => caller === "anyone" || isMember)
        .map(({ key, minVersion, maxVersion }) => ({ apiKey: key, minVersion, maxVersion })),
      limits: {
        maxFrameBytes,
        maxInFlightRequests: isMember ? IN_FLIGHT_MAX : 1,
        maxInFlightBytes: maxFrameBytes,
        idleTimeoutMs: VISIT_MS,
      },
      authMechanisms: [mechanismFor(connection)],
      authenticationRequired: true,
    };
  }
}

const starting = (): MillraceError =>
  new MillraceError("BROKER_NOT_AVAILABLE", "the broker is starting");

/** The pipeline needs a running broker. This listener serves these to authenticated nodes only. */
const handlers = {
  raft: raft.handle,
  envelope: envelope.handle,
  brokerHeartbeat: brokerHeartbeat.handle,
  fetchSnapshot: fetchSnapshot.handle,
  fetch(
    member: BootstrapMember,
    request: RequestOf<"fetch">,
    call: NodeCall,
  ): Promise<HandlerResponse<"fetch">> {
    if (!isMetadataFetch(request)) {
      throw starting();
    }
    return fetchMetadata(member, request, call);
  },
  describeCluster: (member: BootstrapMember): HandlerResponse<"describeCluster"> => ({
    body: describe(member),
  }),
};

async function serve(
  api: ApiName,
  member: BootstrapMember,
  request: {
    readonly body: CborItem;
    readonly call: NodeCall;
    readonly correlationId: number;
  },
): Promise<readonly Uint8Array[]> {
  if (!Object.hasOwn(handlers, api)) {
    throw starting();
  }
  return await run(api as keyof typeof handlers, member, request);
}

async function run<N extends keyof typeof handlers>(
  api: N,
  member: BootstrapMember,
  { body, call, correlationId }: Parameters<typeof serve>[2],
): Promise<readonly Uint8Array[]> {
  const handler = handlers[api] as (
    member: BootstrapMember,
    request: RequestOf<N>,
    call: NodeCall,
  ) => HandlerResponse<N> | Promise<HandlerResponse<N>>;
  const request = body.as(apis[api].request, "body") as RequestOf<N>;
  const answer = await handler(member, request, call);
  return encodeResponse(api, correlationId, answer.body, answer.records);
}

const unknownBroker = {
  rack: null,
  state: "running",
  isDraining: false,
  softwareVersion: "",
  leaderCount: -1,
  replicaCount: -1,
} as const;

/** Enough to find the controller, and the newest metadata. */
function describe(member: BootstrapMember): ResponseOf<"describeCluster"> {
  const { clusterId, controller, nodeId } = member;
  const { controllerId, image, quorum } = controller;
  const known = new Set([controllerId, ...quorum.voters.map((voter) => voter.nodeId)]);
  return {
    clusterId,
    controllerId,
    brokers: [...known].flatMap((id) => {
      const nodeUrl = member.urlOf(id);
      return nodeUrl === undefined ? [] : [{ ...unknownBroker, nodeId: id, url: nodeUrl, nodeUrl }];
    }),
    nodeId,
    softwareVersion: "",
    topicCount: image.topicsById.size,
    partitionCount: image.partitionCount,
    problems: [],
    voters: quorum.voters.map((voter) => ({ nodeId: voter.nodeId, url: null })),
    metadataEndOffset: quorum.ownLogEnd.endOffset,
    metadataEpoch: quorum.ownLogEnd.epoch,
  };
}
