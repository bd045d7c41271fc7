// Tells which dead letters are open: neither retried, replayed nor dropped. It reads only their marks.

import { errorFromItem } from "@millrace/client-core";
import type { TopicImage } from "@millrace/controller";
import { visibleTopic } from "@millrace/controller/internal";
import {
  deadLetterMarksGroup,
  deadLetterTopicOf,
  finishedLetters,
  type LetterSpan,
} from "@millrace/protocol/internal";
import { within } from "../../../util/within.js";
import type { QueueBroker } from "../services.js";
import { askNode, EARLIEST, LATEST, offsetAt } from "./peer-requests.js";
import type { QueueReader } from "./queue-reader.js";
import type { Letter } from "./side-records.js";

/** The other counts of a queue wait no longer for that of its failed jobs. */
const COUNT_TIMEOUT_MS = 2_000;

/** Resolves to the finished offsets of each partition. */
async function marksOf(broker: QueueBroker, topic: TopicImage): Promise<Map<number, LetterSpan[]>> {
  const groupId = deadLetterMarksGroup(topic);
  const coordinator = await broker.groups.locate(groupId);
  const request = { groupId, partitions: null, withProgress: true };
  const { partitions } = await askNode(broker, coordinator, "offsetFetch", request);
  const own = partitions.filter(({ topicId }) => topicId === topic.topicId);
  const refused = own.find(({ errorCode }) => errorCode !== 0);
  if (refused !== undefined) {
    throw errorFromItem(refused);
  }
  return new Map(own.map((marks) => [marks.partition, finishedLetters(marks)]));
}

export async function isOpen(
  { broker }: QueueReader,
  { offset, partition, topic }: Letter,
): Promise<boolean> {
  const finished = (await marksOf(broker, topic)).get(partition) ?? [];
  return !finished.some(({ from, to }) => from <= offset && offset < to);
}

async function countOpen(broker: QueueBroker, topic: TopicImage): Promise<number> {
  const marks = await marksOf(broker, topic);
  const counts = topic.partitions.map(async ({ partition }) => {
    const start = await offsetAt(broker, topic, partition, EARLIEST);
    const end = await offsetAt(broker, topic, partition, LATEST);
    return (marks.get(partition) ?? []).reduce(
      (open, { from, to }) => open - Math.max(0, Math.min(to, end) - Math.max(from, start)),
      Math.max(0, end - start),
    );
  });
  return (await Promise.all(counts)).reduce((sum, count) => sum + count, 0);
}

/** Resolves to the number of a defined queue's open letters; undefined while a leader is away. */
export async function countFailed(broker: QueueBroker, queue: string): Promise<number | undefined> {
  const topic = visibleTopic(broker.controller.image, deadLetterTopicOf(queue));
  return topic === undefined
    ? 0
    : await within(broker.runtime.clock, COUNT_TIMEOUT_MS, countOpen(broker, topic)).catch(
        () => undefined,
      );
}
