// The steps of a reversal on the old source: save the lost records, cut them off, rewind groups.
// A consistent promotion takes the same steps on its copies.

import { blankEntry, mirroredTopics } from "@millrace/controller/internal";
import { isCompacted } from "@millrace/storage";
import { stepsOf } from "../../states.js";
import { LostRecords } from "../copy/lost-records.js";
import type { PartitionProgress } from "../own-cluster.js";
import type { Source, SourceView } from "../sources/source.js";
import type { OwnTopic } from "../topics.js";
import type { Round } from "./round.js";

const NAME_LENGTH_MAX = 249;

/** @param source the promoted cluster; a consistent promotion has none, because its source is down */
export async function advanceReversal(round: Round, source?: Source): Promise<void> {
  await handOver(round);
  await round.readProgress();
  await round.forEachTopic("cutting", (own) => finishCut(round, own));
  const view = round.topics("saving").length > 0 ? await source?.describe() : undefined;
  await round.forEachTopic("saving", (own) => save(round, own, view));
}

/** Gives up the state that the promoted mirror has taken over. */
async function handOver(round: Round): Promise<void> {
  const topics = round.topics("saving").filter(({ entry }) => entry.handOver.length > 0);
  if (topics.length > 0) {
    for (const steps of stepsOf("onPromotion")) {
      await steps.handOver?.(round, topics);
    }
    const done = topics.map(({ entry, topic }) => ({
      topicId: topic.topicId,
      entry: { ...entry, handOver: [] },
    }));
    await round.store({}, { topics: done });
  }
}

/** Releases the topics with lost records whose originals were deleted during the reversal. */
export async function releaseOrphans(round: Round): Promise<void> {
  await round.forEachTopic("receiving", async (own) => {
    if (!round.image.topicsById.has(own.entry.sourceTopicId)) {
      await round.storeTopic(own, { phase: "writable", mirror: "" });
    }
  });
}

async function save(round: Round, own: OwnTopic, view: SourceView | undefined): Promise<void> {
  const { entry, topic } = own;
  const partitions = round.settled(topic);
  // A rewind cuts a copy, whose open transactions never end, and whose compaction was held.
  const isRewind = round.mirror.cutStep === "rewinding";
  if (!isRewind && partitions.some(({ openTransactions }) => openTransactions.length > 0)) {
    throw new Error("the reversal waits for open transactions: millrace transactions list");
  }
  const lostTopic = round.image.topicsByName.get(entry.lostTopic ?? "");
  const lostEntry = lostTopic && mirroredTopics(round.image).get(lostTopic.topicId);
  const released = [];
  if (lostTopic === undefined || lostEntry?.phase !== "receiving") {
    if (await createLostTopic(round, own, partitions, view)) {
      return;
    }
  } else {
    const saved = round.settled(lostTopic);
    const isUnfinished = ({ endOffset, openTransactions, partition }: PartitionProgress): boolean =>
      endOffset < (lostEntry.stops[partition] ?? 0) || openTransactions.length > 0;
    if (saved.some(isUnfinished)) {
      return;
    }
    const free = { ...lostEntry, phase: "writable", mirror: "", starts: [], cuts: [] } as const;
    released.push({ topicId: lostTopic.topicId, entry: free });
  }
  const startOf = (partition: number): number =>
    view?.topics.get(topic.name)?.partitions[partition]?.startOffset ??
    entry.starts[partition] ??
    0;
  // A log is copied again if the promoted cluster has trimmed beyond the cut, or if compaction may
  // have removed values in favour of lost ones.
  const isCompacting = isCompacted(round.broker.partitions.config(topic.name));
  const isCopiedAgain = ({ endOffset, partition }: PartitionProgress): boolean => {
    const cut = entry.cuts[partition] ?? 0;
    return !isRewind && (startOf(partition) > cut || (isCompacting && endOffset > cut));
  };
  const cutting = {
    ...entry,
    phase: "cutting" as const,
    starts: partitions.map((it) => (isCopiedAgain(it) ? startOf(it.partition) : 0)),
    stops: partitions.map((it) => (isCopiedAgain(it) ? 0 : (entry.cuts[it.partition] ?? 0))),
  };
  await round.store({}, { topics: [{ topicId: topic.topicId, entry: cutting }, ...released] });
}

/** Returns false if no record was lost. */
async function createLostTopic(
  round: Round,
  { entry, topic }: OwnTopic,
  partitions: readonly PartitionProgress[],
  view: SourceView | undefined,
): Promise<boolean> {
  const starts = [];
  const stops = [];
  let lostRecords = 0;
  for (const progress of partitions) {
    const lost = new LostRecords(round.own, topic, progress.partition, entry);
    const loss = await lost.measure(progress, round.broker.runtime.compute);
    starts.push(loss.isEmpty ? 0 : loss.startOffset);
    stops.push(loss.isEmpty ? 0 : progress.endOffset);
    lostRecords += loss.committed;
  }
  if (stops.every((stop) => stop === 0)) {
    return false;
  }
  const { topicId } = topic;
  const { aborted, cuts, mirror } = entry;
  const name = lostTopicName(round, topic.name, view);
  const maxMessageBytes = String(round.broker.partitions.maxMessageBytes(topic.name));
  await round.store(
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
  { broker, image }: Round,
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

async function finishCut(round: Round, own: OwnTopic): Promise<void> {
  const { stops } = own.entry;
  const partitions = round.settled(own.topic);
  if (partitions.every(({ endOffset, partition }) => endOffset <= (stops[partition] ?? 0))) {
    for (const steps of stepsOf("onPromotion")) {
      await steps.rewind?.(round, own);
    }
    await round.storeTopic(own, { phase: "copying", stops: [], cuts: [], aborted: [] });
  }
}
