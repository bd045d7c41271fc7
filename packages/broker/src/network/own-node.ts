// The adapter for a node's requests to itself. They take the same pipeline as another node's, without
// a socket or a frame, so no sender has to tell this node from the others.

import { type Answer as Received, underSignal } from "@millrace/client-core";
import {
  type ApiName,
  isMillraceError,
  MillraceError,
  type NodeId,
  type RequestOf,
  reasonOf,
} from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type {
  CallConnection,
  ConnectionOperation,
  HandlerResponse,
} from "../handlers/base/handler.js";
import type { NativeOperations } from "../handlers/native-operations.js";
import type { NodeRequestOptions, NodeRequests } from "../nodes/node-requests.js";
import { createCaller } from "../requests/caller.js";
import { execute } from "../requests/execute.js";
import { createCall } from "../requests/operation.js";
import { Peer } from "./peer.js";

const ignore = (): void => {};

interface Server {
  readonly broker: BrokerServices;
  readonly operations: NativeOperations;
}

/** Sends requests to every node of the cluster, and serves those for this node itself. */
export class AllNodes implements NodeRequests {
  readonly #nodeId: NodeId;
  readonly #others: NodeRequests;
  readonly #server: () => Server;
  #caller: CallConnection | undefined;

  /** @param server returns the parts that are built after this object, because they use it */
  constructor(nodeId: NodeId, others: NodeRequests, server: () => Server) {
    this.#nodeId = nodeId;
    this.#others = others;
    this.#server = server;
  }

  request<Name extends ApiName>(
    nodeId: NodeId,
    api: Name,
    body: RequestOf<Name>,
    options: NodeRequestOptions,
  ): Promise<Received<Name>> {
    return nodeId === this.#nodeId
      ? underSignal(this.#serve(api, body, options.records), options.signal)
      : this.#others.request(nodeId, api, body, options);
  }

  get links(): NodeRequests["links"] {
    return this.#others.links;
  }

  onLost(listener: (nodeId: NodeId) => void): () => void {
    return this.#others.onLost(listener);
  }

  async #serve<Name extends ApiName>(
    api: Name,
    request: RequestOf<Name>,
    records: Uint8Array | undefined,
  ): Promise<Received<Name>> {
    const { broker, operations } = this.#server();
    this.#caller ??= nodeCaller(broker);
    const caller = this.#caller;
    const operation: ConnectionOperation<Name, BrokerServices> = operations[api];
    // The sender may reuse the records' buffer afterwards, as a connection does.
    const call = Object.assign(createCall(broker, caller, records), {
      caller,
      releaseRecords: ignore,
    });
    try {
      return await execute(broker, operation, {
        name: api,
        request,
        call,
        encode: receive<Name>,
        sizeOf: (received) => received.records.length,
      });
    } catch (error) {
      if (isMillraceError(error)) {
        throw error;
      }
      broker.runtime.logger.error({ api, error }, "a request failed unexpectedly");
      throw new MillraceError("UNKNOWN_SERVER_ERROR", reasonOf(error), { cause: error });
    }
  }
}

/** Copies the records out of the handler's pooled buffers, and releases those. */
function receive<Name extends ApiName>(answer: HandlerResponse<Name>): Received<Name> {
  try {
    if (answer.items !== undefined) {
      throw new Error("a response with encoded items needs a connection");
    }
    return { body: answer.body, records: joined(answer.records ?? []) };
  } finally {
    answer.release?.();
  }
}

/** Returns this node as a caller: a connection that never closes, older than all accepted ones. */
function nodeCaller(broker: BrokerServices): CallConnection {
  const credentials = new Peer({
    origin: undefined,
    mustAuthenticate: false,
    seatProblem: () => undefined,
    assertMayConnect: ignore,
    onKnown: ignore,
  });
  credentials.becomeNode();
  return {
    ...createCaller(broker, { user: undefined, remoteAddress: "" }),
    credentials,
    isNode: true,
    number: 0,
    facts: { software: "" },
    introduce: ignore,
  };
}
