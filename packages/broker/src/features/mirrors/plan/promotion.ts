// The steps of a promotion: drain the source, fix each partition's end, abort open transactions.

import { isMillraceError } from "@millrace/protocol";
import { removeMirror } from "../as-source.js";
import { assertDrained } from "../copy/end-rules.js";
import { forgetCut } from "../cuts/apply-cut.js";
import { storedNotes } from "../notes.js";
import { isKafka } from "../sources/settings.js";
import type { Source, SourceView } from "../sources/source.js";
import type { OwnTopic } from "../topics.js";
import { promotionKind } from "./follow-history.js";
import { allPartitions } from "./follow-topics.js";
import { trimToStarts, withSourceStarts } from "./last-trim.js";
import type { Round } from "./round.js";

/** A source that cannot be blocked counts as idle when its ends have not moved for this long. */
const QUIET_MS = 2_000;

export class Drain {
  readonly #source: Source;
  /** The source has refused the block, so it has to become idle by itself. */
  #isRefused = false;
  #quiet: { readonly ends: string; readonly sinceMs: number } | undefined;

  constructor(source: Source) {
    this.#source = source;
  }

  /** Ends the block of a promotion that was cancelled. */
  async cancel(round: Round, view: SourceView): Promise<void> {
    const { clusterId } = round.broker;
    await this.release(
      round,
      [...view.topics.values()].some(({ blockedBy }) => blockedBy === clusterId),
    );
  }

  /** Makes the source writable again. */
  async release(round: Round, isBlocked = round.mirror.isSourceBlocked): Promise<void> {
    this.#isRefused = false;
    this.#quiet = undefined;
    if (isBlocked) {
      await this.#source.block?.(round.mirror, []);
    }
    if (round.mirror.isSourceBlocked) {
      await round.store({ isSourceBlocked: false });
    }
  }

  /**
   * Blocks the source. Returns whether its ends in `view` are final.
   * @throws Error naming what the promotion waits for
   */
  async isFinal(round: Round, view: SourceView): Promise<boolean> {
    const topics = round
      .topics("copying")
      .flatMap(({ topic }) => view.topics.get(topic.name) ?? []);
    const isBlocked = topics.every(({ blockedBy }) => blockedBy === round.broker.clusterId);
    if (
      !isBlocked &&
      (await this.#block(
        round,
        topics.map(({ topicId }) => topicId),
      ))
    ) {
      return false;
    }
    const partitions = topics.flatMap(allPartitions);
    if (!partitions.every(({ isSettled }) => isSettled)) {
      throw new Error("the promotion waits for the source's open transactions and replicas");
    }
    if (isBlocked) {
      return true;
    }
    const ends = partitions.map(({ endOffset }) => endOffset).join();
    const nowMs = round.broker.runtime.clock.monotonicMs();
    if (this.#quiet?.ends !== ends) {
      this.#quiet = { ends, sinceMs: nowMs };
    }
    if (nowMs - this.#quiet.sinceMs < QUIET_MS) {
      throw new Error("the mirror cannot block its source: stop the producers, or promote --now");
    }
    return true;
  }

  /** Returns false if the source cannot be blocked. */
  async #block(round: Round, topicIds: readonly string[]): Promise<boolean> {
    if (this.#source.block === undefined || this.#isRefused) {
      return false;
    }
    try {
      await this.#source.block(round.mirror, topicIds);
    } catch (error) {
      this.#isRefused = isMillraceError(error) && /AUTHORIZATION|POLICY/.test(error.code);
      if (!this.#isRefused) {
        throw error;
      }
    }
    if (round.mirror.isSourceBlocked === this.#isRefused) {
      await round.store({ isSourceBlocked: !this.#isRefused });
    }
    return !this.#isRefused;
  }
}

/** Returns whether every partition has the records that the promotion waits for. */
export function hasArrived(round: Round, view: SourceView): boolean {
  return round.topics("copying").every(({ entry, topic }) => {
    const ends = round.mirror.isOnce
      ? entry.stops
      : (view.topics.get(topic.name)?.partitions ?? []).map((each) => each?.endOffset);
    const hasReached = (end: number | undefined, partition: number): boolean => {
      const progress = round.progressOf(topic.topicId, partition);
      // A lag of 0 shows that the leader has just compared its log with the source's.
      const isCompared = round.mirror.isOnce || progress?.lagMs === 0;
      return isCompared && (progress?.endOffset ?? -1) >= (end ?? Number.POSITIVE_INFINITY);
    };
    return entry.divergence === null && ends.every(hasReached);
  });
}

/** Ends the copying of a mirror whose last records, schemas and groups have arrived. */
export async function stopCopying(
  round: Round,
  view: SourceView,
  { notes, hasDelayedRecords }: { notes: readonly string[]; hasDelayedRecords: boolean },
): Promise<void> {
  const { isOnce } = round.mirror;
  let delayedRecords = 0;
  for (const { entry, topic } of round.topics("copying")) {
    const source = view.topics.get(topic.name);
    const ends = topic.partitions.map(
      ({ partition }) => round.progressOf(topic.topicId, partition)?.endOffset,
    );
    const sourceEnds = isOnce
      ? entry.stops
      : source && allPartitions(source).map(({ endOffset }) => endOffset);
    assertDrained(topic.name, ends, sourceEnds);
    delayedRecords += hasDelayedRecords ? 0 : (source?.delayedRecords ?? 0);
  }
  // The block does not stop the source's registry, which may go on issuing ids.
  const leavesSchemaGap = !isOnce && !isKafka(round.mirror.address);
  const state = isOnce ? "deleting" : "promoting";
  const topics = isOnce ? [] : withSourceStarts(round, view);
  await round.store({ state, delayedRecords, notes }, { leavesSchemaGap, topics });
}

/** Ends the block of a topic that a reversal has left out, because the other cluster deleted it. */
function release(round: Round, { entry, topic: { name, topicId } }: OwnTopic): Promise<void> {
  const note = `topic ${name} is writable again, with the records that it had before the switch-over`;
  const topics = [{ topicId, entry: { ...entry, mirror: "", phase: "writable" } } as const];
  return round.store({ notes: storedNotes([...round.mirror.notes, note]) }, { topics });
}

/** Makes the topics of a stopped mirror writable, and ends the mirror when all are. */
export async function finishPromotion(round: Round): Promise<void> {
  await round.readProgress();
  await round.forEachTopic("sealing", async (own) => {
    if (round.settled(own.topic).every(({ openTransactions }) => openTransactions.length === 0)) {
      await round.storeTopic(own, { phase: "writable" });
    }
  });
  await round.forEachTopic("copying", async (own) => {
    const partitions = round.settled(own.topic);
    const open = partitions.flatMap(({ openTransactions, partition }) =>
      openTransactions.map((each) => ({ ...each, partition })),
    );
    const aborted = open.filter(({ producerId }) => !round.mirror.committing.includes(producerId));
    await round.storeTopic(own, {
      phase: open.length > 0 ? "sealing" : "writable",
      generation: own.entry.generation + 1,
      promotionKind: promotionKind(round),
      // The old source differs from a diverged copy at an unknown offset, so it cannot be cut back.
      cuts: own.entry.divergence === null ? partitions.map(({ endOffset }) => endOffset) : [],
      aborted,
      divergence: null,
    });
  });
  await round.forEachTopic("blocked", (own) => release(round, own));
  if (round.topics("copying", "sealing", "blocked").length > 0) {
    return;
  }
  const trim = (own: OwnTopic): Promise<void> => trimToStarts(round, own);
  if (await round.forEachTopic("writable", trim)) {
    await forgetCut(round);
    await (round.mirror.state === "deleting"
      ? removeMirror(round, round.mirror)
      : round.store({ state: "promoted", credentials: null, sealedSecrets: null }));
  }
}
