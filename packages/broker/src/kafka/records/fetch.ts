// Fetching. Sessions (KIP-227) are never given out: clients then ask for all their partitions each
// time, which is legal.

import type { RequestOf as KafkaRequestOf } from "@millrace/kafka-protocol";
import { errorCode, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { ReadRange } from "../../fetching/fetch-reader.js";
import { readStoredBatches, type StoredSlice } from "../../fetching/stored-batches.js";
import { type FetchServices, longPoll, releaseAll } from "../../handlers/records/fetch.js";
import { COMMITTED, type Isolation, type Partition } from "../../partitions/partition.js";
import { mapSliced } from "../../requests/slices.js";
import { partitionKey } from "../../util/partition-map.js";
import { kafkaCode } from "../translation/errors.js";
import type { KafkaCall, KafkaOperation } from "../translation/handler.js";
import { topicOf, UNKNOWN_TOPIC } from "../translation/topics.js";
import { dropsAbortedRecords } from "./client-faults.js";

type Wanted = RequestOf<"fetch">["partitions"][number];
type Sent = Pick<StoredSlice, "aborted" | "chunks">;
type Fetched = ResponseOf<"fetch">["partitions"][number];

/**
 * Compaction can remove the last records of a log. Kafka then sends one batch without records, and
 * Java's consumer needs it to reach the end offset. Clients that fetch in older versions do not get
 * it: kafka-go would return to offset 1, and kafka-python 2.0.2 would throw.
 */
const EMPTY_TAIL_FROM = 11;
/** From this version on topics have ids here, too. */
const IDS_FROM = 13;
const UNKNOWN_TOPIC_ID = errorCode("UNKNOWN_TOPIC_ID");
const FORBIDDEN = errorCode("TOPIC_AUTHORIZATION_FAILED");

/**
 * Returns the response for one partition. The new leader is omitted: Kafka sends it from version 16
 * on, and @platformatic/kafka cannot read a response with that field.
 */
function partitionResponse(fetched: Fetched, slice: Sent | undefined, isolation: Isolation) {
  const code = kafkaCode(fetched.errorCode);
  const hasList = code === 0 ? isolation === COMMITTED : code === UNKNOWN_TOPIC;
  return {
    partitionIndex: fetched.partition,
    errorCode: code,
    highWatermark: fetched.highWatermark,
    lastStableOffset: fetched.lastStableOffset,
    logStartOffset: fetched.logStartOffset,
    abortedTransactions: hasList ? (slice?.aborted ?? []) : null,
    records: slice?.chunks ?? [],
  };
}

type PartitionResponse = ReturnType<typeof partitionResponse>;

const unknown = (partitionIndex: number, code: number) => ({
  partitionIndex,
  errorCode: code,
  highWatermark: -1,
  abortedTransactions: [],
  records: [],
});

interface Bounds {
  readonly maxWaitMs: number;
  readonly minBytes: number;
  readonly maxBytes: number;
  readonly isolation: Isolation;
  /** The broker drops aborted records, because the client would not. */
  readonly withoutAborted: boolean;
}

/**
 * Reads until there is a record or an error, or the wait is over. An empty tail does not end the
 * wait: kafkajs never moves past it, and would ask again without a pause.
 */
async function read(
  broker: FetchServices,
  { wanted, bounds }: { readonly wanted: Map<string, Wanted>; readonly bounds: Bounds },
  call: KafkaCall,
): Promise<ReadonlyMap<string, PartitionResponse>> {
  const { clock } = broker.runtime;
  const endMs = clock.monotonicMs() + bounds.maxWaitMs;
  const emptyTails = new Map<string, Sent>();
  for (;;) {
    const poll = {
      isolation: bounds.isolation,
      minBytes: bounds.minBytes,
      maxBytes: bounds.maxBytes,
      maxWaitMs: Math.max(0, Math.min(bounds.maxWaitMs, endMs - clock.monotonicMs())),
      wanted: [...wanted.values()],
      session: undefined,
      read: (partition: Partition, range: ReadRange) =>
        readStoredBatches(partition, range, bounds.withoutAborted),
    };
    const { answers: all, slices } = await longPoll(broker, poll, call);
    const answers = new Map<string, PartitionResponse>();
    let hasNews = false;
    let hasPassed = false;
    const take = (fetched: Fetched): void => {
      const key = partitionKey(fetched);
      let slice = slices.get(fetched);
      if (slice?.isEmptyTail) {
        hasPassed = true;
        wanted.set(key, { ...(wanted.get(key) as Wanted), fetchOffset: slice.nextOffset });
        if (call.version >= EMPTY_TAIL_FROM && !bounds.withoutAborted) {
          const chunks = slice.chunks.map((chunk) => Uint8Array.from(chunk));
          emptyTails.set(key, { chunks, aborted: [] });
        }
        slice = undefined;
      }
      hasNews ||= slice !== undefined || fetched.errorCode !== 0;
      const sent = slice ?? (fetched.errorCode === 0 ? emptyTails.get(key) : undefined);
      answers.set(key, partitionResponse(fetched, sent, bounds.isolation));
    };
    await mapSliced(all, call.caller, take);
    if (hasNews || !hasPassed) {
      call.whenSent(() => releaseAll(slices));
      return answers;
    }
    releaseAll(slices);
  }
}

function wantedPartition(
  topicId: string,
  one: KafkaRequestOf<"fetch">["topics"][number]["partitions"][number],
): Wanted {
  return {
    topicId,
    partition: one.partition,
    fetchOffset: one.fetchOffset,
    maxBytes: Math.max(0, one.partitionMaxBytes),
    currentLeaderEpoch: one.currentLeaderEpoch,
    lastFetchedEpoch: -1,
    flushedOffset: -1,
    logStartOffset: -1,
  };
}

export const fetch: KafkaOperation<"fetch", FetchServices> = {
  authorize: { topic: "read" },
  audit: "none",
  quota: "fetch",
  async handle(broker, request, call) {
    if (request.sessionEpoch > 0) {
      // An incremental request names only what has changed. The client starts over with all.
      return { errorCode: errorCode("FETCH_SESSION_ID_NOT_FOUND"), responses: [] };
    }
    const wanted = new Map<string, Wanted>();
    const hasIds = call.version >= IDS_FROM;
    const { topicsById } = broker.controller.image;
    const topics = request.topics.map(({ partitions, ...named }) => {
      const { access } = call;
      const isForbidden = !hasIds && access.problem("topic", named.topic) !== undefined;
      const topic = hasIds ? topicsById.get(named.topicId) : topicOf(broker, named.topic);
      // The id of a hidden topic gets the same response as an unknown id.
      const isHidden = topic !== undefined && !access.shows("topic", topic.name);
      const topicId = isForbidden || isHidden ? undefined : topic?.topicId;
      for (const one of topicId === undefined ? [] : partitions) {
        const entry = wantedPartition(topicId as string, one);
        wanted.set(partitionKey(entry), entry);
      }
      const unknownCode = isForbidden ? FORBIDDEN : hasIds ? UNKNOWN_TOPIC_ID : UNKNOWN_TOPIC;
      const asked = partitions.map(({ partition }) => partition);
      return { named, topicId, unknownCode, partitions: asked };
    });
    const mustAnswer = topics.some(({ topicId }) => topicId === undefined);
    const maxWaitMs = Math.min(request.maxWaitMs, broker.config["fetch.max.wait.ms"]);
    const bounds = {
      maxWaitMs: mustAnswer ? 0 : Math.max(0, maxWaitMs),
      minBytes: request.minBytes,
      maxBytes: Math.max(0, request.maxBytes),
      isolation: request.isolationLevel,
      withoutAborted: !dropsAbortedRecords(request, call),
    };
    const answers = await read(broker, { wanted, bounds }, call);
    return {
      responses: topics.map(({ named, topicId, unknownCode, partitions }) => ({
        partitions: partitions.map(
          (partition) =>
            (topicId && answers.get(partitionKey({ topicId, partition }))) ??
            unknown(partition, unknownCode),
        ),
        ...named,
      })),
    };
  },
  refuse: ({ topics }, problem) => ({
    responses: topics.map(({ partitions, ...named }) => ({
      ...named,
      partitions: partitions.map(({ partition }) => unknown(partition, problem.errorCode)),
    })),
  }),
};
