// The steps of a reversal on the old source: save the lost records, truncate the logs, rewind groups.
// A consistent promotion takes the same steps on its copies.

import { blankEntry } from "@millrace/controller";
import { isCompacted } from "@millrace/storage";
import { stepsOf } from "../../states.js";
import { LostRecords } from "../copy/lost-records.js";
import type { PartitionProgress } from "../own-cluster.js";
import type { Source, SourceView } from "../sources/source.js";
import { type OwnTopic, receivingTopic } from "../topics.js";
import type { Pass } from "../workers/pass.js";

const NAME_LENGTH_MAX = 249;

/** @param source the promoted cluster; a consistent promotion has none, because its source is down */
export async function advanceReversal(pass: Pass, source?: Source): Promise<void> {
  await handOver(pass);
  await pass.readProgress();
  await pass.forEachTopic("cutting", (own) => finishTruncation(pass, own));
  const view = pass.topics("saving").length > 0 ? await source?.describe() : undefined;
  await pass.forEachTopic("saving", (own) => save(pass, own, view));
}

/** Gives up the state that the promoted mirror has taken over. */
async function handOver(pass: Pass): Promise<void> {
  const topics = pass.topics("saving").filter(({ entry }) => entry.handOver.length > 0);
  if (topics.length > 0) {
    for (const steps of stepsOf("onPromotion")) {
      await steps.handOver?.(pass, topics);
    }
    const done = topics.map(({ entry, topic }) => ({
      topicId: topic.topicId,
      entry: { ...entry, handOver: [] },
    }));
    await pass.store({}, { topics: done });
  }
}

/** Releases the topics with lost records whose originals were deleted during the reversal. */
export async function releaseOrphans(pass: Pass): Promise<void> {
  await pass.forEachTopic("receiving", async (own) => {
    if (!pass.image.topicsById.has(own.entry.sourceTopicId)) {
      await pass.storeTopic(own, { phase: "writable", mirror: "" });
    }
  });
}

async function save(pass: Pass, own: OwnTopic, view: SourceView | undefined): Promise<void> {
  const { entry, topic } = own;
  const partitions = pass.settled(topic);
  // A rewind truncates a copy, whose open transactions never end, and whose compaction was held.
  const isRewind = pass.mirror.cutStep === "rewinding";
  if (!isRewind && partitions.some(({ openTransactions }) => openTransactions.length > 0)) {
    throw new Error("the reversal waits for open transactions: millrace transactions list");
  }
  const lost = receivingTopic(pass.image, entry);
  const released = [];
  if (lost === undefined) {
    if (await createLostTopic(pass, own, partitions, view)) {
      return;
    }
  } else {
    const saved = pass.settled(lost.topic);
    const isUnfinished = ({ endOffset, openTransactions, partition }: PartitionProgress): boolean =>
      endOffset < (lost.entry.stops[partition] ?? 0) || openTransactions.length > 0;
    if (saved.some(isUnfinished)) {
      return;
    }
    const free = { ...lost.entry, phase: "writable", mirror: "", starts: [], cuts: [] } as const;
    released.push({ topicId: lost.topic.topicId, entry: free });
  }
  const startOf = (partition: number): number =>
    view?.topics.get(topic.name)?.partitions[partition]?.startOffset ??
    entry.starts[partition] ??
    0;
  // A log is copied again if the promoted cluster has trimmed beyond the fork, or if compaction may
  // have removed values in favour of lost ones.
  const isCompacting = isCompacted(pass.broker.partitions.config(topic.name));
  const isCopiedAgain = ({ endOffset, partition }: PartitionProgress): boolean => {
    const fork = entry.cuts[partition] ?? 0;
    return !isRewind && (startOf(partition) > fork || (isCompacting && endOffset > fork));
  };
  const cutting = {
    ...entry,
    phase: "cutting" as const,
    starts: partitions.map((it) => (isCopiedAgain(it) ? startOf(it.partition) : 0)),
    stops: partitions.map((it) => (isCopiedAgain(it) ? 0 : (entry.cuts[it.partition] ?? 0))),
  };
  await pass.store({}, { topics: [{ topicId: topic.topicId, entry: cutting }, ...released] });
}

/** Returns false if no record was lost. */
async function createLostTopic(
  pass: Pass,
  { entry, topic }: OwnTopic,
  partitions: readonly PartitionProgress[],
  view: SourceView | undefined,
): Promise<boolean> {
  const starts = [];
  const stops = [];
  let lostRecords = 0;
  for (const progress of partitions) {
    const lost = new LostRecords(pass.own, topic, progress.partition, entry);
    const loss = await lost.measure(progress, pass.broker.runtime.compute);
    starts.push(loss.isEmpty ? 0 : loss.startOffset);
    stops.push(loss.isEmpty ? 0 : progress.endOffset);
    lostRecords += loss.committed;
  }
  if (stops.every((stop) => stop === 0)) {
    return false;
  }
  const { topicId } = topic;
  const { aborted, cuts, mirror } = entry;
  const name = lostTopicName(pass, topic.name, view);
  const maxMessageBytes = String(pass.broker.partitions.maxMessageBytes(topic.name));
  await pass.store(
    {},
    {
      topics: [{ topicId, entry: { ...entry, lostTopic: name, lostRecords } }],
      newTopic: {
        name,
        topicId: null,
        partitions: partitions.length,
        config: {
          "cleanup.policy": "delete",
          "retention.ms": "-1",
          "retention.bytes": "-1",
          "max.message.bytes": maxMessageBytes,
        },
        entry: {
          ...blankEntry,
          mirror,
          phase: "receiving",
          sourceTopicId: topicId,
          starts,
          stops,
          cuts,
          aborted,
        },
      },
    },
  );
  return true;
}

/** The name must be free at the source too, or the mirror could not copy the source's topic. */
function lostTopicName(
  { broker, image }: Pass,
  topic: string,
  view: SourceView | undefined,
): string {
  const date = new Date(broker.runtime.clock.nowMs()).toISOString().slice(0, "YYYY-MM-DD".length);
  for (let number = 1; ; number++) {
    const suffix = `.lost-${date}${number === 1 ? "" : `-${number}`}`;
    const name = topic.slice(0, NAME_LENGTH_MAX - suffix.length) + suffix;
    if (!image.topicsByName.has(name) && !view?.topics.has(name)) {
      return name;
    }
  }
}

async function finishTruncation(pass: Pass, own: OwnTopic): Promise<void> {
  const { stops } = own.entry;
  const partitions = pass.settled(own.topic);
  if (partitions.every(({ endOffset, partition }) => endOffset <= (stops[partition] ?? 0))) {
    for (const steps of stepsOf("onPromotion")) {
      await steps.rewind?.(pass, own);
    }
    await pass.storeTopic(own, { phase: "copying", stops: [], cuts: [], aborted: [] });
  }
}
