// The first part of every promotion: it applies the stored cut while the topics are still
// read-only. `--consistent` rewinds them to it, and every promotion settles the features' state.

import { assertInvariant } from "@millrace/runtime";
import { type StoredCut, topicsAtCut } from "../../../cuts/stored-cut.js";
import { stepsOf } from "../../states.js";
import type { Source } from "../sources/source.js";
import { isReversing } from "../topics.js";
import type { Pass } from "../workers/pass.js";
import { advanceReversal } from "./reversal.js";

const NO_CUT =
  "the mirror had not copied the source's delayed records and schedules yet, so any that wait there are missing here";

/** A planned promotion and a single copy count the records that stay behind. Kafka has none. */
const needsNoCutNote = ({ mirror }: Pass, source: Source): boolean =>
  source.takeCut !== undefined &&
  !mirror.isSourceBlocked &&
  !mirror.isOnce &&
  mirror.state !== "deleting" &&
  !mirror.notes.includes(NO_CUT);

/** Returns whether the topics may become writable. */
export async function applyCut(pass: Pass, source: Source): Promise<boolean> {
  const { cuts } = pass;
  const { cutStep, state } = pass.mirror;
  if (cutStep === "applied") {
    return true;
  }
  if (!cuts.exists) {
    if (needsNoCutNote(pass, source)) {
      await pass.store({ notes: [...pass.mirror.notes, NO_CUT] });
    }
    return true;
  }
  if (isReversing(pass.image, pass.mirror)) {
    await advanceReversal(pass);
    return false;
  }
  // Every leader has stopped copying when it reports this revision of the mirror.
  await pass.readProgress();
  const topics = pass.topics("copying");
  for (const { topic } of topics) {
    pass.settled(topic);
  }
  // The source of a deleted mirror goes on delivering its records.
  const isDeleted = state === "deleting" && cutStep !== "rewinding";
  const cut = isDeleted ? undefined : await finalCut(pass);
  if (cut !== undefined && cutStep === "rewind") {
    await beginRewind(pass, cut);
    return false;
  }
  for (const steps of stepsOf("onPromotion")) {
    await steps.promote(pass, cut);
  }
  const atCut = topicsAtCut(cut, pass.image, pass.mirror);
  const handOver = cut?.schedule.map(({ end }) => end) ?? [];
  const handed = handOver.length > 0 ? topics.filter(({ topic }) => atCut.has(topic.topicId)) : [];
  const notes = [...pass.mirror.notes];
  if (cut === undefined && needsNoCutNote(pass, source)) {
    notes.push(NO_CUT);
  }
  if (handed.length > 0 && pass.mirror.isSourceBlocked) {
    const topicIds = handed.map(({ entry: own }) => own.sourceTopicId);
    await source.block?.(pass.mirror, topicIds, handOver).catch(() => {
      notes.push(
        "the old source still has the delayed records that this cluster delivers: reverse the mirror before it is writable again",
      );
    });
  }
  await pass.store(
    { cutStep: "applied", notes },
    {
      topics: handed.map((it) => ({ topicId: it.topic.topicId, entry: { ...it.entry, handOver } })),
    },
  );
  return true;
}

/** Writes the stored cut once more, so that a cut that is still on its way cannot replace it. */
async function finalCut(pass: Pass): Promise<StoredCut | undefined> {
  const { cuts, mirror } = pass;
  const entry = await cuts.read(mirror.name);
  if (entry.cut?.isFinal !== false) {
    return entry.cut;
  }
  let found = entry.cut;
  for (const steps of mirror.cutStep === "none" ? stepsOf("onPromotion") : []) {
    found = (await steps.extendCut?.(pass, found)) ?? found;
  }
  return (await cuts.write(mirror.name, { ...entry, cut: { ...found, isFinal: true } })).cut;
}

/** Hands the topics to the steps of a reversal, which save and remove the records after the cut. */
async function beginRewind(pass: Pass, cut: StoredCut): Promise<void> {
  const atCut = topicsAtCut(cut, pass.image, pass.mirror);
  const topics = pass.topics("copying").map(({ entry, topic }) => {
    const { partitions = [], undecided = [] } = atCut.get(topic.topicId) ?? {};
    const ends = partitions.map(({ endOffset }) => endOffset);
    const isWhole = pass.settled(topic).every((it) => it.endOffset >= (ends[it.partition] ?? 0));
    assertInvariant(isWhole, "a stored cut has arrived whole", { topic: topic.name, ends });
    const saving = { phase: "saving", cuts: ends, aborted: undecided, lostTopic: null } as const;
    return { topicId: topic.topicId, entry: { ...entry, ...saving, lostRecords: 0 } };
  });
  const { committing, timeMs: cutTimeMs } = cut;
  await pass.store({ cutStep: "rewinding", cutTimeMs, committing }, { topics });
}

/** Forgets the cut of a mirror whose topics are all writable. */
export async function forgetCut({ cuts, mirror }: Pass): Promise<void> {
  const entry = await cuts.read(mirror.name);
  if (entry.cut) {
    await cuts.write(mirror.name, { ...entry, cut: undefined });
  }
}
