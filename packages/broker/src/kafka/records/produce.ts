// Producing: Kafka's message around the same record batches.

import { NO_UUID } from "@millrace/kafka-protocol";
import {
  errorCode,
  errorName,
  MillraceError,
  type ResponseOf,
  type TopicId,
  type WireErrorName,
} from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import type { HandlerResponse } from "../../handlers/base/handler.js";
import { type Services as AppendServices, appendBatches } from "../../handlers/records/produce.js";
import { topicResource } from "../../requests/authorization.js";
import { brokerAddresses } from "../translation/addresses.js";
import { kafkaCode } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { logReady, topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";
import { readsLeaderHints } from "./client-faults.js";

type Services = AppendServices & Needs<"advertisedUrl" | "controller" | "nodeId">;

type Produced = Pick<
  ResponseOf<"produce">["partitions"][number],
  "errorCode" | "errorMessage" | "baseOffset" | "logAppendTime" | "logStartOffset" | "currentLeader"
>;

/** From version 13 on clients name it by its id alone, before by its name alone. */
interface Topic {
  readonly name: string;
  readonly topicId: TopicId;
}

interface Batch {
  readonly topic: Topic;
  readonly partition: number;
  readonly records: Uint8Array | undefined;
}

interface Promised {
  readonly acks: number;
  readonly timeoutMs: number;
}

const refused = (code: number): Produced => ({
  errorCode: code,
  errorMessage: null,
  baseOffset: -1,
  logAppendTime: -1,
  logStartOffset: -1,
  currentLeader: null,
});

const hasId = ({ topicId }: Topic): boolean => topicId !== NO_UUID;

/**
 * Java's producer retries a batch with UNKNOWN_PRODUCER_ID until it learns the log start offset.
 */
const refusalsByLog: readonly WireErrorName[] = [
  "UNKNOWN_PRODUCER_ID",
  "OUT_OF_ORDER_SEQUENCE_NUMBER",
  "INVALID_PRODUCER_EPOCH",
  "INVALID_RECORD",
  "INVALID_TIMESTAMP",
];
const ABORTABLE_FROM = 11;

/** Gives a refusal the code and the fields that Kafka gives it. */
function asKafkaRefuses(
  { partitions }: Services,
  produced: Produced,
  {
    call,
    target,
  }: {
    readonly call: KafkaCall;
    readonly target: { readonly topicId: TopicId; readonly partition: number };
  },
): Produced {
  const error = errorName(produced.errorCode);
  const lookup = partitions.find(target.topicId, target.partition);
  if (lookup.ok && lookup.isInternal && error === "POLICY_VIOLATION") {
    return { ...produced, errorCode: errorCode("INVALID_TOPIC_EXCEPTION") };
  }
  if (error === "INVALID_TXN_STATE" && call.version >= ABORTABLE_FROM) {
    return { ...produced, errorCode: errorCode("TRANSACTION_ABORTABLE") };
  }
  return lookup.ok && refusalsByLog.includes(error)
    ? { ...produced, logStartOffset: lookup.partition.logStartOffset }
    : produced;
}

/** One partition. The batch takes its place in the append order before this function returns. */
function append(
  broker: Services,
  { topic, partition, records }: Batch,
  { request, call }: { readonly request: Promised; readonly call: KafkaCall },
): Produced | Promise<Produced> {
  const topicId = hasId(topic) ? topic.topicId : topicOf(broker, topic.name)?.topicId;
  if (topicId === undefined || partition < 0) {
    return refused(UNKNOWN_TOPIC);
  }
  if (records === undefined) {
    return refused(errorCode("INVALID_RECORD"));
  }
  const target = { topicId, partition, recordsLength: records.length };
  const body = { acks: request.acks, timeoutMs: request.timeoutMs, partitions: [target] };
  const first = (answer: HandlerResponse<"produce">): Produced => {
    const produced = answer.body.partitions[0] ?? refused(errorCode("UNKNOWN_SERVER_ERROR"));
    return produced.errorCode === 0 ? produced : asKafkaRefuses(broker, produced, { target, call });
  };
  const answer = appendBatches(broker, body, {
    access: call.access,
    caller: call.caller,
    holdUntil: (work) => call.holdUntil(work),
    releaseRecords: undefined,
    records,
    idSender: "kafka",
    logReady: () => logReady(broker, target),
  });
  return answer instanceof Promise ? answer.then(first) : first(answer);
}

const NOT_LEADER = errorCode("NOT_LEADER_OR_FOLLOWER");
const UNKNOWN_TOPIC_ID = errorCode("UNKNOWN_TOPIC_ID");

/** `leaders` gets who leads instead. */
function answerOf(topic: Topic, produced: Produced, leaders: Set<number> | undefined) {
  const { baseOffset, currentLeader, errorCode: code, errorMessage, logStartOffset } = produced;
  const isTold = code === NOT_LEADER && currentLeader !== null && leaders !== undefined;
  if (isTold) {
    leaders.add(currentLeader.leaderId);
  }
  return {
    errorCode: code === UNKNOWN_TOPIC_ID && hasId(topic) ? code : kafkaCode(code),
    baseOffset,
    logAppendTimeMs: produced.logAppendTime,
    logStartOffset,
    // Kafka's protocol has no place for a warning.
    errorMessage: code === 0 ? null : errorMessage,
    ...(isTold && { currentLeader }),
  };
}

export const produce: KafkaOperation<"produce", Services> = {
  authorize: {
    topic: "write",
    // The handler checks the topics that are named by id.
    entries: [
      {
        list: "topicData",
        answers: "responses",
        resource: ({ name }: { readonly name: string }) =>
          name === "" ? undefined : topicResource(name),
      },
    ],
  },
  audit: "none",
  quota: "produce",
  sliced: {
    lists: [{ list: "topicData", answers: "responses", inner: "partitionData" }],
    overlaps: true,
  },
  async handle(broker, request, call) {
    if (![0, 1, -1].includes(request.acks)) {
      throw new MillraceError("INVALID_REQUIRED_ACKS");
    }
    const started = request.topicData.map(({ partitionData, ...topic }) => ({
      topic,
      partitions: partitionData.map(({ index, records }) => {
        const batch = { topic, partition: index, records: records?.[0] };
        return { index, produced: append(broker, batch, { request, call }) };
      }),
    }));
    const leaders = readsLeaderHints(call) ? new Set<number>() : undefined;
    const responses = [];
    for (const { topic, partitions } of started) {
      const partitionResponses = [];
      for (const { index, produced } of partitions) {
        partitionResponses.push({ index, ...answerOf(topic, await produced, leaders) });
      }
      responses.push({ partitionResponses, ...topic });
    }
    if (request.acks !== 0) {
      const addresses = leaders?.size ? brokerAddresses(broker, call) : undefined;
      const nodeEndpoints = addresses?.filter(({ nodeId }) => leaders?.has(nodeId));
      return { responses, ...(nodeEndpoints && { nodeEndpoints }) };
    }
    const failed = responses.flatMap((one) => one.partitionResponses).find((one) => one.errorCode);
    if (failed !== undefined) {
      // There is no response to say it in. A connection that closes makes the client look at the
      // metadata again.
      const cause = failed.errorMessage ?? errorName(failed.errorCode);
      call.disconnect(
        `a request with acks=0 failed (${cause}): with acks=1 the client gets errors`,
      );
    }
    return undefined;
  },
  refuse: ({ topicData }, { errorCode: code, errorMessage }) => ({
    responses: topicData.map(({ partitionData, ...topic }) => ({
      ...topic,
      partitionResponses: partitionData.map(({ index }) => ({
        index,
        errorCode: code,
        baseOffset: -1,
        errorMessage,
      })),
    })),
  }),
};
