// From a Kafka request to its handler: the one table. ApiVersions tells clients what stands in it, and nothing else.

import {
  type ApiName,
  apis,
  decodeRequest,
  encodeResponse,
  type RequestHeader,
  type ResponseInput,
} from "@millrace/kafka-protocol";
import { errorCode, isMillraceError } from "@millrace/protocol";
import type { BrokerServices } from "../broker-services.js";
import { throttled } from "../network/throttled.js";
import type { ChangesOf } from "../operations/audited-requests.js";
import { kafkaRights } from "../security/rights.js";
import { createAcls, deleteAcls, describeAcls } from "./acls.js";
import { serveAllowed } from "./allowed-entries.js";
import { alterConfigs, incrementalAlterConfigs } from "./alter-configs.js";
import { apiVersions } from "./api-versions.js";
import { audited } from "./audited.js";
import { heartbeat, joinGroup, leaveGroup, syncGroup } from "./classic-groups.js";
import { describeCluster } from "./cluster.js";
import { consumerGroupHeartbeat } from "./consumer-groups.js";
import { findCoordinator } from "./coordinators.js";
import { describeConfigs } from "./describe-configs.js";
import { problemOf } from "./errors.js";
import { fetch } from "./fetch.js";
import {
  consumerGroupDescribe,
  deleteGroups,
  describeGroups,
  listGroups,
  offsetDelete,
} from "./group-admin.js";
import type { KafkaCall, KafkaHandler } from "./handler.js";
import { alterReplicaLogDirs, describeLogDirs } from "./log-directories.js";
import { metadata } from "./metadata.js";
import { offsetCommit, offsetFetch } from "./offsets.js";
import { deleteRecords, listOffsets, offsetForLeaderEpoch } from "./offsets-in-logs.js";
import { describeProducers, describeTransactions, listTransactions } from "./open-transactions.js";
import { produce } from "./produce.js";
import { initProducerId } from "./producer-ids.js";
import { describeQuorum } from "./quorum.js";
import { alterClientQuotas, describeClientQuotas } from "./quotas.js";
import {
  alterPartitionReassignments,
  electLeaders,
  listPartitionReassignments,
} from "./replicas.js";
import { saslAuthenticate, saslHandshake } from "./sasl.js";
import { identifierProblem } from "./text-limits.js";
import { createPartitions, createTopics, deleteTopics } from "./topic-admin.js";
import { addOffsetsToTxn, addPartitionsToTxn, endTxn, txnOffsetCommit } from "./transactions.js";
import { alterUserScramCredentials, describeUserScramCredentials } from "./users.js";

const handlers: { readonly [N in ApiName]?: KafkaHandler<N> } = {
  produce,
  fetch,
  listOffsets,
  metadata,
  offsetCommit,
  offsetFetch,
  findCoordinator,
  joinGroup,
  heartbeat,
  leaveGroup,
  syncGroup,
  describeGroups,
  listGroups,
  saslHandshake,
  apiVersions: apiVersions(() => Object.keys(handlers)),
  createTopics,
  deleteTopics,
  deleteRecords,
  initProducerId,
  offsetForLeaderEpoch,
  addPartitionsToTxn,
  addOffsetsToTxn,
  endTxn,
  txnOffsetCommit,
  describeAcls,
  createAcls,
  deleteAcls,
  describeConfigs,
  alterConfigs,
  alterReplicaLogDirs,
  describeLogDirs,
  saslAuthenticate,
  createPartitions,
  deleteGroups,
  electLeaders,
  incrementalAlterConfigs,
  alterPartitionReassignments,
  listPartitionReassignments,
  offsetDelete,
  describeQuorum,
  describeCluster,
  describeProducers,
  describeTransactions,
  listTransactions,
  consumerGroupHeartbeat,
  consumerGroupDescribe,
  describeClientQuotas,
  alterClientQuotas,
  describeUserScramCredentials,
  alterUserScramCredentials,
};

const namesByKey = new Map(
  (Object.keys(handlers) as ApiName[]).map((name) => [apis[name].key, name]),
);

/** The response to send; undefined when the client expects none. */
export type Answered = { readonly chunks: readonly Uint8Array[] | undefined };

const isInRange = (name: ApiName, version: number): boolean =>
  version >= apis[name].versions.min && version <= apis[name].versions.max;

/**
 * The API, when it is served in this version; else the connection is closed, as Kafka does: there is no error to send.
 * ApiVersions is served in every version (KIP-511).
 */
export function servedApi({ apiKey, apiVersion }: RequestHeader): ApiName | undefined {
  const name = namesByKey.get(apiKey);
  return name === "apiVersions" || (name !== undefined && isInRange(name, apiVersion))
    ? name
    : undefined;
}

/** Returns the API of this key, in whatever versions it is served. */
export const apiOfKey = (apiKey: number): ApiName | undefined => namesByKey.get(apiKey);

const beforeLogin: ReadonlySet<ApiName> = new Set([
  "apiVersions",
  "saslHandshake",
  "saslAuthenticate",
]);

/** Whether a client that has not yet shown who it is, though it must, is served. */
export const isForStrangers = (name: ApiName): boolean => beforeLogin.has(name);

export interface KafkaRequest<N extends ApiName> {
  readonly name: N;
  readonly header: RequestHeader;
  readonly message: Uint8Array;
  readonly createCall: (clientId: string | null) => Omit<KafkaCall, "access">;
}

/**
 * Runs the handler up to its first wait, synchronously.
 * @throws ProtocolError `INVALID_REQUEST`, only before it returns: the message is malformed
 */
export function serve<N extends ApiName>(
  broker: BrokerServices,
  { name, header, message, createCall }: KafkaRequest<N>,
): Answered | Promise<Answered> {
  if (!isInRange(name, header.apiVersion)) {
    return { chunks: unknownVersion(header) };
  }
  const { clientId, body: request } = decodeRequest(name, header.apiVersion, message);
  const handler = handlers[name] as KafkaHandler<N>;
  const encode = (body: ResponseInput<N> | undefined): Answered => ({
    chunks: body === undefined ? undefined : encodeResponse(name, header, body),
  });
  const refuse = (error: unknown): Answered => {
    if (!isMillraceError(error)) {
      broker.runtime.logger.error({ api: name, error }, "a request failed unexpectedly");
    }
    return encode(handler.refuse(request, problemOf(error), header.apiVersion));
  };
  const begun = createCall(clientId);
  const tooLong = identifierProblem(request);
  if (tooLong !== undefined) {
    begun.logRefusal(tooLong.reason);
    return refuse(tooLong);
  }
  const run = (): Answered | Promise<Answered> => {
    try {
      const access = broker.callers.access(begun.connection, kafkaRights[name]);
      const call: KafkaCall = Object.assign(begun, { access });
      const work = () => serveAllowed(broker, { name, handler, request }, call);
      const changes = audited[name] as ChangesOf<typeof request> | undefined;
      const answer =
        changes === undefined
          ? work()
          : broker.audit.watch(work, {
              name,
              asking: call.connection,
              changes: () => changes(request, broker.controller.image),
              bodyOf: (body) => body,
            });
      return answer instanceof Promise ? answer.then(encode).catch(refuse) : encode(answer);
    } catch (error) {
      return refuse(error);
    }
  };
  const allowance = broker.quotas.of(begun.connection);
  return allowance === undefined
    ? run()
    : throttled(broker, {
        api: name,
        allowance,
        call: begun,
        isInOrder: true,
        bytes: message.length,
        isWritten: true,
        run,
      }).catch(refuse);
}

/** The versions that there are, in version 0, which every client reads. The request's body is not looked at. */
function unknownVersion({ apiKey, correlationId }: RequestHeader): readonly Uint8Array[] {
  const { min: minVersion, max: maxVersion } = apis.apiVersions.versions;
  return encodeResponse(
    "apiVersions",
    { apiVersion: 0, correlationId },
    {
      errorCode: errorCode("UNSUPPORTED_VERSION"),
      apiKeys: [{ apiKey, minVersion, maxVersion }],
    },
  );
}
