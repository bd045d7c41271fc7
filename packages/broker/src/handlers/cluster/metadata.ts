// Where topics and their partitions are. Nothing is created by being asked for.

import type { BrokerImage, MetadataImage, TopicImage } from "@millrace/controller";
import {
  isInService,
  isTopicReplaced,
  KEY_INDEX_KEY,
  keyChecks,
  partitionsAddedAtMs,
  topicConfig,
  visibleTopic,
} from "@millrace/controller";
import {
  encodeCbor,
  errorCode,
  type MillraceError,
  type RequestOf,
  type ResponseOf,
  SCHEDULED_TOPIC,
  topicMetadata,
  topicNameProblem,
} from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";
import { stampText } from "../../history/stamp.js";
import { stampsOf } from "../../history/topic-history.js";
import type { Call } from "../../requests/operation.js";
import { convertEach, runSliced } from "../../requests/slices.js";
import type { Access } from "../../security/access.js";
import { distinct } from "../../util/distinct.js";
import { itemError } from "../../util/wire-error.js";
import type { HandlerResponse, NativeOperation } from "../base/handler.js";

type Services = Needs<
  | "advertisedUrl"
  | "clusterId"
  | "controller"
  | "encodedTopics"
  | "fitness"
  | "freshMetadata"
  | "nodeId"
  | "runtime"
>;

type TopicResponse = ResponseOf<"metadata">["topics"][number];

/**
 * Topics as `metadata` answers them, encoded. All clients ask for the same ones, again and again,
 * and a topic of 10,000 partitions takes 20 ms to encode.
 */
export class EncodedTopics {
  readonly #byId = new Map<string, Uint8Array>();
  readonly #encode: (topic: TopicImage) => Uint8Array;

  constructor(broker: Needs<"clusterId" | "controller" | "partitions">) {
    this.#encode = (topic) => encodeTopic(found(broker, topic));
    broker.controller.subscribe(() => this.#byId.clear());
  }

  of(topic: TopicImage): Uint8Array {
    return this.#byId.getOrInsertComputed(topic.topicId, () => this.#encode(topic));
  }
}

const encodeTopic = (topic: TopicResponse): Uint8Array => encodeCbor(topic, topicMetadata);

/**
 * A client asks a second broker after one second without a response. A broker whose metadata may be
 * outdated waits a little longer, so its response counts only if no other broker gives one.
 */
const OUTDATED_DELAY_MS = 1_250;

export const metadata: NativeOperation<"metadata", Services> = {
  authorize: { topic: "describe" },
  audit: "none",
  quota: "time",
  handle(broker, request, call) {
    return broker.fitness.isOutdated
      ? broker.runtime.clock.sleep(OUTDATED_DELAY_MS).then(() => respond(broker, request, call))
      : respond(broker, request, call);
  },
};

function respond(
  broker: Services,
  request: RequestOf<"metadata">,
  call: Call,
): HandlerResponse<"metadata"> | Promise<HandlerResponse<"metadata">> {
  const { topicsById, topicsByName } = broker.controller.image;
  const { access } = call;
  // The response time must not reveal whether a hidden topic exists.
  const areKnown =
    distinct(request.topics ?? []).every(
      (name) => topicsByName.has(name) && access.shows("topic", name),
    ) && request.topicIds.every((topicId) => topicsById.has(topicId));
  return areKnown
    ? answerOf(broker, [...itemsOf(broker, request, access)], call)
    : withUnknown(broker, request, call);
}

/**
 * Topics that this node does not know may have just been created. Else each is told so, which takes
 * time if there are thousands.
 */
async function withUnknown(
  broker: Services,
  request: RequestOf<"metadata">,
  call: Call,
): Promise<HandlerResponse<"metadata">> {
  const { clock } = broker.runtime;
  const endMs = clock.monotonicMs() + OUTDATED_DELAY_MS;
  if (!(await broker.freshMetadata.confirm())) {
    await clock.sleep(Math.max(0, endMs - clock.monotonicMs()));
  }
  const steps = call.caller.steps();
  await steps.next(true);
  const encoding = convertEach(itemsOf(broker, request, call.access), (item) => item);
  const items = await runSliced(encoding, steps);
  return answerOf(broker, items, call);
}

function* itemsOf(
  broker: Services,
  { topicIds, topics }: RequestOf<"metadata">,
  access: Access,
): Generator<Uint8Array, void, void> {
  const { image } = broker.controller;
  if (topics === null && topicIds.length === 0) {
    for (const topic of image.topicsById.values()) {
      if (access.shows("topic", topic.name)) {
        yield broker.encodedTopics.of(topic);
      }
    }
  }
  // Each once, however often it is named: the response is as large as the cluster, not as the
  // question.
  for (const name of distinct(topics ?? [])) {
    const topic = visibleTopic(image, name);
    const forbidden = problemOf(topic, name, access);
    yield topic === undefined || forbidden !== undefined
      ? encodeTopic(forbidden ? refused(name, forbidden) : unknownName(name, image))
      : broker.encodedTopics.of(topic);
  }
  for (const topicId of distinct(topicIds)) {
    const topic = image.topicsById.get(topicId);
    yield topic === undefined || !access.shows("topic", topic.name)
      ? encodeTopic(unknownId(topicId))
      : broker.encodedTopics.of(topic);
  }
}

/** Every producer of delayed records needs the leaders of their topic, so all may describe it. */
const problemOf = (topic: TopicImage | undefined, name: string, access: Access) =>
  topic?.isInternal === true && name === SCHEDULED_TOPIC
    ? undefined
    : access.problem("topic", name);

function answerOf(
  broker: Services,
  items: readonly Uint8Array[],
  call: Call,
): HandlerResponse<"metadata"> {
  const body = {
    clusterId: broker.clusterId,
    controllerId: broker.controller.controllerId,
    brokers: brokerEntries(broker, call),
    timeMs: Math.floor(broker.runtime.clock.nowMs()),
    topics: [],
  };
  return { body, items };
}

/**
 * Lists the brokers that clients need, this one under the address that the caller can reach. A client
 * stops waiting for a silent broker as soon as the list omits it.
 */
export function brokerEntries(
  broker: Needs<"advertisedUrl" | "controller" | "nodeId">,
  call: Call,
): ResponseOf<"metadata">["brokers"] {
  const { controllerId, image } = broker.controller;
  const entries: ResponseOf<"metadata">["brokers"][number][] = [];
  for (const entry of image.brokers.values()) {
    const { nodeId, rack } = entry;
    const url = urlOf(broker, entry, call);
    const isNeeded = nodeId === broker.nodeId || (nodeId === controllerId && !entry.isFenced);
    if (url !== null && (isNeeded || isInService(image, entry))) {
      entries.push({ nodeId, url, rack });
    }
  }
  return entries;
}

/**
 * A caller that came by a named listener is sent to each broker's listener of that name.
 *
 * Where other callers reach a broker: this one under the address that the caller uses. A caller
 * without TLS is sent to others without it as long as they take that: it may not know the authority
 * of their certificates yet. null: it has told none.
 */
export function urlOf(
  broker: Needs<"advertisedUrl" | "nodeId">,
  { nodeId, url, nodeUrl, takesPlain, listeners }: BrokerImage,
  { caller }: Call,
): string | null {
  const { listenerName } = caller.credentials;
  const named = listeners?.find(({ name }) => name === listenerName);
  if (named !== undefined) {
    return named.url;
  }
  if (nodeId === broker.nodeId) {
    return broker.advertisedUrl(caller);
  }
  const staysPlain = takesPlain && caller.security === undefined;
  return url ?? (staysPlain ? (nodeUrl?.replace(/^wss:/i, "ws:") ?? null) : nodeUrl);
}

function found(
  broker: Needs<"clusterId" | "controller" | "partitions">,
  topic: TopicImage,
): TopicResponse {
  const { image } = broker.controller;
  const stampOf = stampsOf({ clusterId: broker.clusterId, image }, topic.topicId);
  const stamped = stampOf(0).branches.length > 0 ? topic.partitions : topic.partitions.slice(0, 1);
  const isIndexed = topicConfig(image, topic.name).get(KEY_INDEX_KEY) === "true";
  return {
    name: topic.name,
    topicId: topic.topicId,
    errorCode: 0,
    errorMessage: null,
    isInternal: topic.isInternal,
    maxMessageBytes: broker.partitions.maxBatchBytes(topic.name),
    deleteRetentionMs: broker.partitions.deleteRetentionMs(topic.name),
    partitionsAddedAtMs: partitionsAddedAtMs(image, topic.topicId) ?? -1,
    hasKeyIndex: (isIndexed && !keyChecks.has(image, topic.topicId)) || undefined,
    isReplaced: isTopicReplaced(image, topic.topicId) || undefined,
    stamps: stamped.map(({ partition }) => stampText(stampOf(partition))),
    partitions: topic.partitions.map(({ partition, leader, leaderEpoch, replicas, isr }) => ({
      partition,
      leaderId: leader,
      leaderEpoch,
      replicas,
      isr,
    })),
  };
}

const nothing = { isInternal: false, maxMessageBytes: 0, partitions: [] } as const;

function refused(name: string, error: MillraceError): TopicResponse {
  return { ...nothing, name, topicId: null, ...itemError(error) };
}

function unknownName(name: string, { topicsByName }: MetadataImage): TopicResponse {
  const absence = topicsByName.has(name)
    ? "the topic is being restored or copied; wait for its end"
    : "no topic of this name; create it first: millrace topics create NAME";
  const problem = topicNameProblem(name);
  const isLegal = problem === undefined;
  return {
    ...nothing,
    name,
    topicId: null,
    errorCode: errorCode(isLegal ? "UNKNOWN_TOPIC_OR_PARTITION" : "INVALID_TOPIC_EXCEPTION"),
    errorMessage: isLegal ? absence : `the topic name ${problem}`,
  };
}

function unknownId(topicId: string): TopicResponse {
  return {
    ...nothing,
    name: null,
    topicId,
    errorCode: errorCode("UNKNOWN_TOPIC_ID"),
    errorMessage: "no topic has this id: it was deleted, or created again",
  };
}
