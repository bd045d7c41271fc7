// ShareFetch and ShareAcknowledge, at the leaders of a share group's partitions.

import type { RequestOf } from "@millrace/kafka-protocol";
import { errorCode, isMillraceError, MillraceError, type TopicId } from "@millrace/protocol";
import { refuseRepeats } from "../../../../handlers/base/repeats.js";
import { brokerAddresses } from "../../../../kafka/translation/addresses.js";
import { problemOf } from "../../../../kafka/translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../../../../kafka/translation/handler.js";
import { type Authorization, groupResource } from "../../../../requests/authorization.js";
import { type PartitionName, partitionKey } from "../../../../util/partition-map.js";
import { noError } from "../../../../util/wire-error.js";
import type { QueueBroker } from "../../services.js";
import { QueueSettings } from "../../settings/queue-settings.js";
import { type PolledPartition, pollQueues } from "../workers/queue-poll.js";
import { acknowledgeAll, partitionsOf } from "./share-acknowledgements.js";
import {
  CLOSES,
  closeSession,
  continueSession,
  OPENS,
  openSession,
  SESSION_PARTITIONS_MAX,
  type ShareSession,
} from "./share-sessions.js";

type Fetch = RequestOf<"shareFetch">;

const RECORD_LIMIT_MODE = 1;
const DELIVERY_COUNT_MAX = 32_767;
/** Clients fetch again at once after an error, so a response with only errors waits this long. */
const ERROR_PAUSE_MS = 100;

const noLeader = { leaderId: -1, leaderEpoch: -1 };
const NOT_LEADER = errorCode("NOT_LEADER_OR_FOLLOWER");

/** Each partition's topic is checked when its queue is attached. */
const authorize: Authorization<{ readonly groupId: string | null }> = {
  group: "read",
  topic: "read",
  whole: ({ groupId }) => [groupResource(groupId ?? "")],
};

/**
 * Java's client throws for most codes in a partition's response. Each passing problem is therefore
 * reported as a change of leader, after which all clients try again.
 */
function resultOf(error: unknown): { errorCode: number; errorMessage: string | null } {
  if (error === undefined) {
    return noError;
  }
  const problem = problemOf(error);
  if (!isMillraceError(error)) {
    return problem;
  }
  if (error.code === "UNKNOWN_TOPIC_ID") {
    return { ...problem, errorCode: errorCode(error.code) };
  }
  const isPassing = error.retriable || error.code === "GROUP_ID_NOT_FOUND";
  return isPassing ? { ...problem, errorCode: NOT_LEADER } : problem;
}

/** Returns the partition's leader if that is another broker (KIP-951). */
function leaderOf({ nodeId, partitions }: QueueBroker, { partition, topicId }: PartitionName) {
  const leader = partitions.currentLeader(topicId, partition);
  return leader === null || leader.leaderId === nodeId ? noLeader : leader;
}

/** Returns the fields that both responses share, with the partitions grouped by topic. */
function responseOf<Fields>(
  broker: QueueBroker,
  { groupId, entries }: { groupId: string; entries: Iterable<readonly [PartitionName, Fields]> },
  call: KafkaCall,
) {
  const topics = new Map<
    TopicId,
    (Fields & { partitionIndex: number; currentLeader: typeof noLeader })[]
  >();
  const leaderIds = new Set<number>();
  for (const [partitionName, fields] of entries) {
    const partitions = topics.get(partitionName.topicId) ?? [];
    const currentLeader = leaderOf(broker, partitionName);
    topics.set(partitionName.topicId, partitions);
    partitions.push({ ...fields, partitionIndex: partitionName.partition, currentLeader });
    leaderIds.add(currentLeader.leaderId);
  }
  leaderIds.delete(noLeader.leaderId);
  const addresses = leaderIds.size === 0 ? [] : brokerAddresses(broker, call);
  return {
    ...noError,
    acquisitionLockTimeoutMs: new QueueSettings(groupId, broker).lockMs,
    responses: Array.from(topics, ([topicId, partitions]) => ({ topicId, partitions })),
    nodeEndpoints: addresses.filter(({ nodeId }) => leaderIds.has(nodeId)),
  };
}

const nothing = { acquisitionLockTimeoutMs: 0, responses: [], nodeEndpoints: [] };

export const shareAcknowledge: KafkaOperation<"shareAcknowledge", QueueBroker> = {
  authorize: {
    ...authorize,
    whole: ({ groupId, topics }) => [groupResource(groupId ?? ""), ...topics],
  },
  audit: "none",
  quota: "exempt",
  async handle(broker, request, call) {
    const session = continueSession(broker, request, call);
    const { holder, name } = session;
    const partitions = partitionsOf(request.topics);
    refuseRepeats(partitions);
    const mayRenew = request.isRenewAck;
    const applied = await acknowledgeAll(broker, { holder, partitions, mayRenew }, call);
    if (request.shareSessionEpoch === CLOSES) {
      closeSession(broker, session, call);
    }
    const entries = await Promise.all(
      applied.map(async (each) => [each, resultOf(await each.error)] as const),
    );
    return responseOf(broker, { groupId: name.groupId, entries }, call);
  },
  refuse: (_, problem) => ({ ...problem, ...nothing }),
};

/** Returns the request's session with its partitions brought up to date. */
function sessionOf(broker: QueueBroker, request: Fetch, call: KafkaCall): ShareSession {
  const named = partitionsOf(request.topics);
  const isNew = request.shareSessionEpoch === OPENS;
  refuseRepeats(named);
  if (isNew && named.some(({ batches }) => batches.length > 0)) {
    throw new MillraceError("INVALID_REQUEST", "a session's first fetch has no acknowledgements");
  }
  const session = (isNew ? openSession : continueSession)(broker, request, call);
  for (const { partition, topicId } of named) {
    session.partitionNames.set(partitionKey({ topicId, partition }), { topicId, partition });
  }
  for (const { partitions, topicId } of request.forgottenTopicsData) {
    for (const partition of partitions) {
      session.partitionNames.delete(partitionKey({ topicId, partition }));
    }
  }
  if (session.partitionNames.size > SESSION_PARTITIONS_MAX) {
    closeSession(broker, session, call);
    const message = `a share session has at most ${SESSION_PARTITIONS_MAX} partitions`;
    throw new MillraceError("INVALID_REQUEST", message);
  }
  return session;
}

async function poll(
  broker: QueueBroker,
  { holder, partitionNames }: ShareSession,
  request: Fetch,
  call: KafkaCall,
): Promise<PolledPartition[]> {
  const { maxBytes, maxRecords, maxWaitMs, shareAcquireMode } = request;
  const limits = { maxBytes, maxRecords, isExact: shareAcquireMode === RECORD_LIMIT_MODE };
  const polled = await pollQueues(
    broker,
    { holder, partitionNames: [...partitionNames.values()], maxWaitMs, ...limits },
    call,
  );
  if (polled.length > 0 && polled.every(({ error }) => error !== undefined)) {
    await broker.runtime.clock.sleep(Math.max(0, Math.min(maxWaitMs, ERROR_PAUSE_MS)));
  }
  return polled;
}

const emptyPartition = {
  ...noError,
  acknowledgeErrorCode: 0,
  acknowledgeErrorMessage: null as string | null,
  records: [] as readonly Uint8Array[],
  acquiredRecords: [] as { firstOffset: number; lastOffset: number; deliveryCount: number }[],
};

export const shareFetch: KafkaOperation<"shareFetch", QueueBroker> = {
  authorize,
  audit: "none",
  quota: "fetch",
  async handle(broker, request, call) {
    const session = sessionOf(broker, request, call);
    const { holder, name } = session;
    const { isRenewAck: mayRenew, shareSessionEpoch: epoch } = request;
    const named = partitionsOf(request.topics);
    const partitions = named.filter(({ batches }) => batches.length > 0);
    const applied = await acknowledgeAll(broker, { holder, partitions, mayRenew }, call);
    const polled = epoch === CLOSES || mayRenew ? [] : await poll(broker, session, request, call);
    if (epoch === CLOSES) {
      closeSession(broker, session, call);
    }
    const entries = new Map<string, readonly [PartitionName, object]>();
    const add = (partitionName: PartitionName, fields: object): void => {
      entries.set(partitionKey(partitionName), [
        partitionName,
        { ...entries.get(partitionKey(partitionName))?.[1], ...fields },
      ]);
    };
    for (const partitionName of epoch === OPENS ? named : []) {
      add(partitionName, {});
    }
    for (const { acquired, batches: records, error, ...partitionName } of polled) {
      const acquiredRecords = acquired.map(({ attempt, first, last }) => ({
        firstOffset: first,
        lastOffset: last,
        deliveryCount: Math.min(attempt, DELIVERY_COUNT_MAX),
      }));
      add(partitionName, { ...resultOf(error), records, acquiredRecords });
    }
    for (const { error, ...partitionName } of applied) {
      const result = resultOf(await error);
      add(partitionName, {
        acknowledgeErrorCode: result.errorCode,
        acknowledgeErrorMessage: result.errorMessage,
      });
    }
    const complete = Array.from(
      entries.values(),
      ([partitionName, fields]) => [partitionName, { ...emptyPartition, ...fields }] as const,
    );
    return responseOf(broker, { groupId: name.groupId, entries: complete }, call);
  },
  refuse: (_, problem) => ({ ...problem, ...nothing }),
};
