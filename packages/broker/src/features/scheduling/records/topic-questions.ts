// Questions to the leader of a delayed record's topic while a client waits. The delay log
// must work while that leader is away, so each question has a short time limit, and may stay unanswered.

import { textBytes } from "@millrace/client-core";
import { decodeDuplicates, LATEST_TIMESTAMP, type Offset, type TopicId } from "@millrace/protocol";
import { haveIdsMoved } from "../../../partitions/record-ids/other-partitions.js";
import { within } from "../../../util/within.js";
import type { SchedulerServices } from "../delivery/spool.js";
import type { EntryHead } from "../waiting/entry.js";

export const RESPONSE_TIMEOUT_MS = 1_000;

const options = { channel: "record-ids", timeoutMs: RESPONSE_TIMEOUT_MS } as const;

export interface TakenIds {
  /** The records whose ids the topic will still have when they are due, and whether their contents differ. */
  readonly differs: ReadonlyMap<EntryHead, boolean>;
  /** False if a leader could not tell. */
  readonly isComplete: boolean;
}

/** @param entries waiting records of one topic, each with an id */
export async function takenIds(
  services: SchedulerServices,
  topicId: TopicId,
  entries: readonly EntryHead[],
): Promise<TakenIds> {
  const { controller, nodes, partitions: hosted, runtime } = services;
  const { name = "", partitions = [] } = controller.image.topicsById.get(topicId) ?? {};
  const differs = new Map<EntryHead, boolean>();
  const ask = async (partition: number, some: readonly EntryHead[]): Promise<boolean> => {
    const request = {
      topicId,
      asking: partition,
      partitions: [partition],
      partitionCount: partitions.length,
      producerId: -1,
      producerEpoch: -1,
      recordIds: some.map(({ label }) => textBytes(label?.name ?? "")),
      contents: some.map(({ checksum = 0 }) => ({ checksum, digest: "" })),
      wantsRests: true,
    };
    const askedAtMs = runtime.clock.nowMs();
    const response = nodes.request(
      partitions[partition]?.leader ?? -1,
      "findDuplicates",
      request,
      options,
    );
    const { duplicates, restsMs = [] } = (
      await within(runtime.clock, RESPONSE_TIMEOUT_MS, response)
    ).body;
    for (const [index, [place, first]] of [...decodeDuplicates(duplicates)].entries()) {
      const entry = some[place] as EntryHead;
      if (entry.dueAtMs <= askedAtMs + (restsMs[index] as number)) {
        differs.set(entry, first.differs);
      }
    }
    return true;
  };
  const { deduplicationWindowMs: windowMs = 0 } = hosted.config(name);
  const asked = haveIdsMoved(hosted.recordIds, topicId, windowMs)
    ? partitions.map(({ partition }) => ask(partition, entries))
    : [...Map.groupBy(entries, ({ partition }) => partition)].map(([partition, some]) =>
        ask(partition, some),
      );
  const answers = await Promise.all(asked.map((answer) => answer.catch(() => false)));
  return { differs, isComplete: !answers.includes(false) };
}

/** Resolves to the high watermark of each partition of the topic; -1 where its leader does not tell. */
export async function topicEndsOf(
  { controller, nodes, runtime }: SchedulerServices,
  topicId: TopicId,
): Promise<Offset[]> {
  const all = controller.image.topicsById.get(topicId)?.partitions ?? [];
  const ends = all.map(() => -1);
  const asked = [...Map.groupBy(all, ({ leader }) => leader)].map(async ([leaderId, led]) => {
    const partitions = led.map(({ partition }) => ({
      topicId,
      partition,
      timestamp: LATEST_TIMESTAMP,
      currentLeaderEpoch: -1,
    }));
    const response = nodes.request(
      leaderId,
      "listOffsets",
      { isolationLevel: 0, partitions },
      options,
    );
    const { body } = await within(runtime.clock, RESPONSE_TIMEOUT_MS, response);
    for (const { errorCode, isUnconfirmed, offset, partition } of body.partitions) {
      ends[partition] = errorCode === 0 && isUnconfirmed !== true ? offset : -1;
    }
  });
  await Promise.allSettled(asked);
  return ends;
}
