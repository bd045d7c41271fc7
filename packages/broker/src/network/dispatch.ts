// From an API's name to its handler: the one table. An API that is in the protocol but not here does not compile.

import {
  type ApiName,
  apis,
  type CborItem,
  encodeErrorResponse,
  encodeResponse,
  encodeResponseWithItems,
  isMillraceError,
  type RequestOf,
} from "@millrace/protocol";
import { type Logger, printable } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import { alterAcls, checkAccess, describeAcls } from "../handlers/acls.js";
import { alterConfigs } from "../handlers/alter-configs.js";
import { authenticate } from "../handlers/authenticate.js";
import { createPartitions } from "../handlers/create-partitions.js";
import { createTopics } from "../handlers/create-topics.js";
import { deleteRecords } from "../handlers/delete-records.js";
import { deleteTopics } from "../handlers/delete-topics.js";
import { describeCluster } from "../handlers/describe-cluster.js";
import { describeConfigs } from "../handlers/describe-configs.js";
import { describeStats } from "../handlers/describe-stats.js";
import { describeTopics } from "../handlers/describe-topics.js";
import { fetch } from "../handlers/fetch.js";
import { replicaProgress } from "../handlers/followers.js";
import {
  consumerGroupDescribe,
  consumerGroupHeartbeat,
  deleteGroups,
  findCoordinator,
  leaveGroup,
  listGroups,
  offsetCommit,
  offsetFetch,
} from "../handlers/groups.js";
import type { Answer, Call, Handler } from "../handlers/handler.js";
import { hello } from "../handlers/hello.js";
import { initProducerId } from "../handlers/init-producer-id.js";
import { listOffsets } from "../handlers/list-offsets.js";
import { metadata } from "../handlers/metadata.js";
import { brokerHeartbeat, envelope, fetchSnapshot, raft } from "../handlers/nodes.js";
import { produce } from "../handlers/produce.js";
import { alterVoters, describeQuorum, upgradeCluster } from "../handlers/quorum.js";
import { alterClientQuotas, describeClientQuotas } from "../handlers/quotas.js";
import {
  alterPartitionReassignments,
  drainBroker,
  electLeaders,
  unregisterBroker,
} from "../handlers/replicas.js";
import { reportStalls } from "../handlers/stalls.js";
import { createToken, describeTokens, revokeToken } from "../handlers/tokens.js";
import {
  abortTransaction,
  coordinateTxn,
  endTxn,
  listTransactions,
  writeTxnMarkers,
} from "../handlers/transactions.js";
import { alterUsers, describeUsers } from "../handlers/users.js";
import { audited, type ChangesOf } from "../operations/audited-requests.js";
import { type Right, rights } from "../security/rights.js";
import { wireErrorOf } from "../wire-error.js";
import { throttled } from "./throttled.js";

const handlers: { readonly [N in ApiName]: Handler<N> } = {
  produce,
  fetch,
  listOffsets,
  metadata,
  hello,
  authenticate,
  createTopics,
  deleteTopics,
  deleteRecords,
  initProducerId,
  endTxn,
  listTransactions,
  abortTransaction,
  coordinateTxn,
  writeTxnMarkers,
  describeConfigs,
  createPartitions,
  alterConfigs,
  electLeaders,
  alterPartitionReassignments,
  drainBroker,
  unregisterBroker,
  describeCluster,
  describeQuorum,
  alterVoters,
  upgradeCluster,
  describeTopics,
  describeStats,
  describeClientQuotas,
  alterClientQuotas,
  describeUsers,
  alterUsers,
  createToken,
  revokeToken,
  describeTokens,
  describeAcls,
  alterAcls,
  checkAccess,
  findCoordinator,
  consumerGroupHeartbeat,
  leaveGroup,
  offsetCommit,
  offsetFetch,
  listGroups,
  consumerGroupDescribe,
  deleteGroups,
  replicaProgress,
  reportStalls,
  envelope,
  brokerHeartbeat,
  fetchSnapshot,
  raft,
};

export interface Dispatched {
  readonly api: ApiName;
  readonly correlationId: number;
  /** Not yet read by the API's schema. */
  readonly body: CborItem;
  readonly call: Omit<Call, "access">;
}

/** A frame to send. */
export interface Reply {
  readonly chunks: readonly Uint8Array[];
  /** Releases the chunks. Call it once, when they are no longer read. */
  readonly release: (() => void) | undefined;
  /** Its records were read with an eye on the room for answers: it is sent in any case. */
  readonly isBounded: boolean;
}

/**
 * Runs the handler up to its first wait, synchronously, and returns the response's frame when it is there.
 * @throws MillraceError (also as a rejection) the error to answer with
 */
export function dispatch(
  broker: BrokerServices,
  { api, body, call, correlationId }: Dispatched,
): Reply | Promise<Reply> {
  const request = body.as(apis[api].request, "body");
  const answer = (): Reply | Promise<Reply> => run(api, broker, { request, call, correlationId });
  const allowance = broker.quotas.of(call.connection);
  return allowance === undefined
    ? answer()
    : throttled(broker, {
        api,
        allowance,
        call,
        isInOrder: false,
        bytes: call.records.length,
        isWritten: !("acks" in request) || request.acks !== 0,
        run: answer,
      });
}

function run<N extends ApiName>(
  api: N,
  broker: BrokerServices,
  {
    request,
    call: begun,
    correlationId,
  }: {
    readonly request: RequestOf<N>;
    readonly call: Omit<Call, "access">;
    readonly correlationId: number;
  },
): Reply | Promise<Reply> {
  const handler: Handler<N> = handlers[api];
  const right: Right<typeof request> = rights[api];
  const access = broker.callers.access(begun.connection, right);
  const call: Call = Object.assign(begun, { access });
  const work = (): Answer<N> | Promise<Answer<N>> => {
    if (right.whole !== undefined) {
      access.demand(right.whole(request));
    }
    return handler(broker, request, call);
  };
  const encode = ({ body, items, records, release }: Answer<N>): Reply => {
    broker.figures.answered(api, broker.runtime.clock.monotonicMs() - call.startedAtMs);
    return {
      chunks:
        items === undefined
          ? encodeResponse(api, correlationId, body, records)
          : encodeResponseWithItems(api, correlationId, body, items),
      release,
      isBounded: records !== undefined,
    };
  };
  const changes = audited[api] as ChangesOf<typeof request> | undefined;
  const answer =
    changes === undefined
      ? work()
      : broker.audit.watch(work, {
          name: api,
          asking: call.connection,
          changes: () => changes(request, broker.controller.image),
          bodyOf: ({ body }) => body,
        });
  return answer instanceof Promise ? answer.then(encode) : encode(answer);
}

/** The response to a request that failed. The log has it, too. */
export function errorReply(
  broker: BrokerServices,
  request: Pick<Dispatched, "api" | "correlationId"> & { readonly logger: Logger },
  error: unknown,
): Reply {
  const { api, correlationId, logger } = request;
  const { error: name, message } = wireErrorOf(error);
  broker.figures.refused(api, name);
  if (isMillraceError(error) && name !== "UNKNOWN_SERVER_ERROR") {
    logger.debug({ api, error: name, reason: printable(message) }, "request refused");
  } else {
    logger.error({ api, error }, "a request failed unexpectedly");
  }
  const chunks = encodeErrorResponse(correlationId, name, message);
  return { chunks, release: undefined, isBounded: true };
}
