// The requests that only nodes may send: metadata fetches, controller commands, broker heartbeats
// and Raft messages. All of it is served while the broker still starts, since a cluster whose nodes
// all start has no controller before they talk.

import {
  type CommandRequest,
  type CommandResponse,
  type ControllerLink,
  isCommandName,
  METADATA_TOPIC_ID,
} from "@millrace/controller";
import {
  type ApiName,
  encodeCbor,
  errorCode,
  isMillraceError,
  MillraceError,
  type RequestOf,
} from "@millrace/protocol";
import { createAbortController, printable } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import { decodePlain } from "../../nodes/command-codec.js";
import { raftMessage } from "../../nodes/raft-codec.js";
import type { Caller } from "../../requests/caller.js";
import type { Call, Operation } from "../../requests/operation.js";
import type { HandlerResponse } from "../base/handler.js";

/** The services of a node before its broker serves. */
export type NodeServices = Needs<"nodeId" | "controller" | "controllerLink" | "brokerWatch"> &
  Partial<Needs<"refusedNodes">>;

export type NodeCall = Pick<Call, "records" | "releaseRequest"> & {
  readonly caller: Pick<Caller, "whenClosed">;
};

type NodeOperation<N extends ApiName> = Operation<
  RequestOf<N>,
  HandlerResponse<N>,
  NodeCall,
  NodeServices
>;

export const raft: NodeOperation<"raft"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  handle(node, request, { records }) {
    const { from, fromUrl, to } = request;
    // Copy the batches, because the log keeps them and the request's buffer will be reused.
    const batches = records.slice();
    linkOf(node).receive({ from, fromUrl, to, message: raftMessage(request), batches });
    return { body: {} };
  },
};

export const envelope: NodeOperation<"envelope"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, { command, request }) {
    const link = linkOf(broker);
    if (!isCommandName(command)) {
      throw new MillraceError(
        "UNSUPPORTED_VERSION",
        `the controller, node ${broker.nodeId}, does not know the command ${printable(command)}: start a newer release there first`,
      );
    }
    const body = decodePlain(request);
    const joining = command === "registerBroker" ? joiningNode(body) : undefined;
    try {
      const { response, endOffset } = await link.submit(command, body);
      if (joining !== undefined) {
        broker.refusedNodes?.letIn(joining.place);
      }
      return { body: { response: encodeCbor(response), endOffset } };
    } catch (error) {
      if (joining !== undefined) {
        broker.refusedNodes?.refused(joining.name, error, joining.place);
      }
      throw error;
    }
  },
};

/** The place outlasts a change of the node id, which is one of the remedies. */
function joiningNode(registration: unknown): { readonly name: string; readonly place: string } {
  const { nodeId, nodeUrl } = registration as CommandRequest<"registerBroker">;
  const name = `${nodeId === -1 ? "A new broker" : `Broker ${nodeId}`} at ${nodeUrl ?? "an unknown address"}`;
  return { name, place: nodeUrl ?? name };
}

export const brokerHeartbeat: NodeOperation<"brokerHeartbeat"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request, call) {
    const link = linkOf(broker);
    broker.brokerWatch?.heard(call.caller, request);
    const { response } = await link.submit("brokerHeartbeat", request);
    return { body: response as CommandResponse<"brokerHeartbeat"> };
  },
};

export const fetchSnapshot: NodeOperation<"fetchSnapshot"> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle(broker, request, call) {
    const { endOffset, epoch, position } = request;
    const { bytes, sizeBytes } = await untilClosed(call, (signal) =>
      linkOf(broker).fetchSnapshot({ endOffset, epoch }, position, signal),
    );
    return { body: { sizeBytes }, records: [bytes] };
  },
};

export const isMetadataFetch = ({ partitions }: RequestOf<"fetch">): boolean =>
  partitions[0]?.topicId === METADATA_TOPIC_ID;

/** Waits for news as long as the controller's link does. */
export async function fetchMetadata(
  broker: NodeServices,
  { partitions: [wanted] }: RequestOf<"fetch">,
  call: NodeCall,
): Promise<HandlerResponse<"fetch">> {
  const link = linkOf(broker);
  const fetchOffset = wanted?.fetchOffset ?? 0;
  call.releaseRequest(0);
  try {
    const { batches, committedOffset, snapshot } = await untilClosed(call, (signal) =>
      link.fetchMetadata(fetchOffset, signal),
    );
    return answer(batches, {
      errorCode: snapshot === undefined ? 0 : errorCode("OFFSET_OUT_OF_RANGE"),
      highWatermark: committedOffset,
      divergingEpoch: snapshot?.epoch ?? -1,
      divergingEndOffset: snapshot?.endOffset ?? -1,
      damageEndOffset: -1,
    });
  } catch (error) {
    if (!isMillraceError(error) || error.code !== "OFFSET_OUT_OF_RANGE") {
      throw error;
    }
    const errorMessage = error.reason;
    return answer(new Uint8Array(0), { errorCode: errorCode(error.code), errorMessage });
  }

  type Fetched = HandlerResponse<"fetch">["body"]["partitions"][number];
  function answer(batches: Uint8Array, rest: Partial<Fetched>): HandlerResponse<"fetch"> {
    const partition = {
      topicId: METADATA_TOPIC_ID,
      partition: 0,
      errorCode: 0,
      highWatermark: -1,
      lastStableOffset: -1,
      logStartOffset: -1,
      recordsLength: batches.length,
      leaderId: link.controllerId,
      leaderEpoch: 0,
      divergingEpoch: -1,
      divergingEndOffset: -1,
      damageEndOffset: -1,
      errorMessage: null,
      ...rest,
    };
    return { body: { sessionId: 0, partitions: [partition] }, records: [batches] };
  }
}

/** @throws MillraceError `NOT_CONTROLLER` */
function linkOf({ controllerLink, nodeId }: NodeServices): ControllerLink {
  if (controllerLink === undefined) {
    throw new MillraceError("NOT_CONTROLLER", `node ${nodeId} is alone`);
  }
  return controllerLink;
}

/** Work whose signal aborts when the connection closes. */
async function untilClosed<T>(
  { caller }: NodeCall,
  work: (signal: ReturnType<typeof createAbortController>["signal"]) => Promise<T>,
): Promise<T> {
  const closing = createAbortController();
  const stopListening = caller.whenClosed(() =>
    closing.abort(new MillraceError("NETWORK_EXCEPTION")),
  );
  try {
    return await work(closing.signal);
  } finally {
    stopListening();
  }
}
