// Tells which dead letters are open: neither retried, replayed nor dropped.

import { errorFromItem } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import {
  hasOperatorsRetention,
  letterStanding,
  roleOf,
  topicConfig,
  topicOfQueue,
  visibleTopic,
} from "@millrace/controller";
import {
  deadLetterMarksGroup,
  deadLetterTopicOf,
  finishedRanges,
  HAS_RETRIES,
  type OffsetRange,
} from "@millrace/protocol";
import type { NativeOperation } from "../../../../handlers/base/handler.js";
import { topicResource } from "../../../../requests/authorization.js";
import { within } from "../../../../util/within.js";
import type { QueueBroker } from "../../services.js";
import { askNode, catchUp, demandTopic, leaderOf } from "../peers/peer-requests.js";
import type { QueueReader } from "./queue-reader.js";
import type { JobLetter } from "./side-records.js";

/** The other counts of a queue wait no longer for that of its failed jobs. */
const COUNT_TIMEOUT_MS = 2_000;

interface Marks {
  /** The finished offsets of each partition. */
  readonly finished: ReadonlyMap<number, OffsetRange[]>;
  readonly hasRetries: boolean;
}

interface FailedCount {
  readonly count: number;
  /** The part of `count` that may be no failed jobs. */
  readonly unread: number;
}

export async function marksOf(
  broker: QueueBroker,
  topic: TopicImage,
  groupId = deadLetterMarksGroup(topic),
): Promise<Marks> {
  const coordinator = await broker.groups.locate(groupId);
  const request = { groupId, partitions: null, withProgress: true };
  const { partitions } = await askNode(broker, coordinator, "offsetFetch", request);
  const own = partitions.filter(({ topicId }) => topicId === topic.topicId);
  const refused = own.find(({ errorCode }) => errorCode !== 0);
  if (refused !== undefined) {
    throw errorFromItem(refused);
  }
  return {
    finished: new Map(own.map((marks) => [marks.partition, finishedRanges(marks)])),
    hasRetries: own.some(({ metadata }) => metadata === HAS_RETRIES),
  };
}

/**
 * Resolves to whether the letter's failure is the last outcome of its job's id. The job of a finished
 * letter may have run again with success. Any replay keeps a job's own id, and the marks tell
 * whether one has kept a generated id.
 */
export async function isLastOutcome(
  { access, broker }: QueueReader,
  { offset, partition, topic }: JobLetter,
  { hasRecord, isGeneratedId }: { readonly hasRecord: boolean; readonly isGeneratedId: boolean },
): Promise<boolean> {
  // A later run would lie behind the job's record, and would have been found.
  if (
    hasRecord &&
    (isGeneratedId || !access.may("describe", "group", deadLetterMarksGroup(topic)))
  ) {
    return true;
  }
  const { finished, hasRetries } = await marksOf(broker, topic);
  const isOpen = !finished.get(partition)?.some(({ from, to }) => from <= offset && offset < to);
  return isOpen || (isGeneratedId && !hasRetries);
}

/** @param queue "" counts the letters of all groups */
async function countOpen(
  broker: QueueBroker,
  queue: string,
  topic: TopicImage,
): Promise<FailedCount> {
  const { finished } = await marksOf(broker, topic);
  const responses = await Promise.all(
    topic.partitions.map(async ({ partition }) => {
      const request = {
        queue,
        topicId: topic.topicId,
        partition,
        finished: finished.get(partition) ?? [],
        wantsCount: topic.partitions.length === 1,
      };
      return await askNode(broker, leaderOf(broker, topic, partition), "readFailures", request);
    }),
  );
  // Two letters of one failure can lie in different partitions.
  const jobs = new Set(responses.flatMap(({ fingerprints }) => fingerprints));
  const unread = responses.reduce((sum, { unreadCount }) => sum + unreadCount, 0);
  return { count: (responses[0]?.count ?? jobs.size) + unread, unread };
}

/** Resolves to the open letters that the topic has deleted, and to whether it will soon delete more. */
async function lossesOf(
  broker: QueueBroker,
  topic: TopicImage,
): Promise<{ deleted: number; isExpiring: boolean }> {
  const { finished } = await marksOf(broker, topic);
  const { image } = broker.controller;
  const retentionMs = hasOperatorsRetention(image, topic)
    ? Number(topicConfig(image, topic.name).get("retention.ms"))
    : -1;
  const all = await Promise.all(
    topic.partitions.map(async ({ partition }) => {
      const [first] = finished.get(partition) ?? [];
      const offset = first?.from === 0 ? first.to : 0;
      const positions = [{ topicId: topic.topicId, partition, offset }];
      const answer = await askNode(
        broker,
        leaderOf(broker, topic, partition),
        "describePositions",
        { positions },
      );
      const { ageMs = null, endOffset = 0, errorCode = 0, lag = 0 } = answer.positions[0] ?? {};
      if (errorCode !== 0) {
        throw errorFromItem({ errorCode, errorMessage: null });
      }
      return { deleted: lag > 0 ? Math.max(0, endOffset - lag - offset) : 0, ageMs: ageMs ?? 0 };
    }),
  );
  return {
    deleted: all.reduce((sum, { deleted }) => sum + deleted, 0),
    isExpiring: retentionMs > 0 && all.some(({ ageMs }) => ageMs > retentionMs / 2),
  };
}

export const countLetters: NativeOperation<"countLetters", QueueBroker> = {
  authorize: { topic: "describe", whole: ({ topic }) => [topicResource(topic)] },
  audit: "none",
  quota: "time",
  async handle(broker, request) {
    await catchUp(broker);
    const topic = demandTopic(broker, request.topic);
    const standing = letterStanding(broker.controller.image, topic.topicId);
    if (standing === "none") {
      return { body: { open: 0, unread: 0, deleted: 0, isExpiring: false, standing } };
    }
    const [{ count, unread }, losses] = await Promise.all([
      countOpen(broker, "", topic),
      lossesOf(broker, topic),
    ]);
    const { image } = broker.controller;
    const { owner = "" } = roleOf(image, topic.topicId) ?? {};
    const hasSteps = topicOfQueue(image, owner, "steps") && true;
    return { body: { open: count, unread, ...losses, standing, hasSteps } };
  },
};

/** Counts a defined queue's jobs that have an open letter. Resolves to undefined while a leader is away. */
export async function countFailed(
  broker: QueueBroker,
  queue: string,
): Promise<FailedCount | undefined> {
  const topic = visibleTopic(broker.controller.image, deadLetterTopicOf(queue));
  return topic === undefined
    ? { count: 0, unread: 0 }
    : await within(broker.runtime.clock, COUNT_TIMEOUT_MS, countOpen(broker, queue, topic)).catch(
        () => undefined,
      );
}
