// Produces for a client that cannot connect to the leader itself, such as an HTTP client. The
// leader applies the client's permissions, and not those of the node that forwards.

import { errorCode, type RequestOf, type ResponseOf, type TopicId } from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import type { Needs } from "../../broker-services.js";
import type { Call } from "../../requests/operation.js";
import { forwardedUserOf } from "../../security/login.js";
import { forwarded } from "../base/forwarded.js";
import type { HandlerResponse, NativeOperation } from "../base/handler.js";
import { appendBatches, produce } from "./produce.js";

type Services = Needs<
  | "audit"
  | "callers"
  | "controller"
  | "extensions"
  | "figures"
  | "fitness"
  | "freshMetadata"
  | "groups"
  | "logins"
  | "nodeId"
  | "nodes"
  | "partitions"
  | "quotas"
  | "registration"
  | "responses"
  | "runtime"
  | "shards"
>;

const ALL_REPLICAS = -1;
/** The time that a forwarded request may take beyond the leader's own timeout. */
const TRAVEL_MS = 5_000;

interface Destination {
  readonly leader: number;
  readonly targets: readonly {
    readonly topicId: TopicId;
    readonly partition: number;
    /** One record batch. */
    readonly bytes: Uint8Array;
  }[];
  readonly timeoutMs: number;
}

/**
 * Produces with `acks=all` on the leader, which may be this node.
 * @param call a call that was authorized to write topics
 * @throws MillraceError as `NodeRequests.request`
 */
export async function produceAt(
  broker: Services,
  { leader, targets, timeoutMs }: Destination,
  call: Call,
): Promise<ResponseOf<"produce">["partitions"]> {
  const partitions = targets.map(({ bytes, partition, topicId }) => ({
    topicId,
    partition,
    recordsLength: bytes.length,
  }));
  const request = {
    acks: ALL_REPLICAS,
    timeoutMs,
    partitions,
    deduplicate: true,
  };
  const records = joined(targets.map(({ bytes }) => bytes));
  if (leader === broker.nodeId) {
    return (await produceHere(broker, request, { ...call, records })).body.partitions;
  }
  const forLeader = { user: forwardedUserOf(call.caller.credentials.user), request };
  const options = { channel: "clients", records, timeoutMs: timeoutMs + TRAVEL_MS } as const;
  const { body } = await broker.nodes.request(leader, "forwardProduce", forLeader, options);
  return body.response.partitions;
}

export const forwardProduce: NativeOperation<"forwardProduce", Services> = forwarded<
  "produce",
  Services
>("produce", { ...produce, handle: produceHere });

/**
 * A client without a producer id must know whether it may repeat a batch, and
 * `NOT_LEADER_OR_FOLLOWER` leaves that open. So a partition that is not led here before the append
 * gets `LEADER_NOT_AVAILABLE`.
 */
async function produceHere(
  broker: Services,
  request: RequestOf<"produce">,
  call: Call,
): Promise<HandlerResponse<"produce">> {
  const areLed = request.partitions.map(
    ({ partition, topicId }) => broker.partitions.find(topicId, partition).ok,
  );
  const { body } = await appendBatches(broker, request, { ...call, idSender: "http" });
  const partitions = body.partitions.map((produced, index) =>
    areLed[index] === true || produced.errorCode !== errorCode("NOT_LEADER_OR_FOLLOWER")
      ? produced
      : { ...produced, errorCode: errorCode("LEADER_NOT_AVAILABLE") },
  );
  return { body: { partitions } };
}
