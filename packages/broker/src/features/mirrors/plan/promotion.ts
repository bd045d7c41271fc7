// The steps of a promotion: drain the source, fix each partition's end, abort open transactions.

import { SOURCE_NOT_BLOCKED } from "@millrace/controller";
import { isMillraceError } from "@millrace/protocol";
import { removeMirror } from "../as-source.js";
import { assertDrained } from "../copy/end-rules.js";
import { storedNotes } from "../notes.js";
import { isKafka } from "../sources/settings.js";
import type { Source, SourceView } from "../sources/source.js";
import type { OwnTopic } from "../topics.js";
import type { Pass } from "../workers/pass.js";
import { forgetCut } from "./apply-cut.js";
import { promotionKind } from "./follow-history.js";
import { allPartitions } from "./follow-topics.js";
import { trimToStarts, withSourceStarts } from "./last-trim.js";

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
  async cancel(pass: Pass, view: SourceView): Promise<void> {
    const { clusterId } = pass.broker;
    await this.release(
      pass,
      [...view.topics.values()].some(({ blockedBy }) => blockedBy === clusterId),
    );
  }

  /** Makes the source writable again. */
  async release(pass: Pass, isBlocked = pass.mirror.isSourceBlocked): Promise<void> {
    this.#isRefused = false;
    this.#quiet = undefined;
    if (isBlocked) {
      await this.#source.block?.(pass.mirror, []);
    }
    if (pass.mirror.isSourceBlocked) {
      await pass.store({ isSourceBlocked: false });
    }
  }

  /**
   * Blocks the source. Returns whether its ends in `view` are final.
   * @throws Error naming what the promotion waits for
   */
  async isFinal(pass: Pass, view: SourceView): Promise<boolean> {
    const topics = pass.topics("copying").flatMap(({ topic }) => view.topics.get(topic.name) ?? []);
    const isBlocked = topics.every(({ blockedBy }) => blockedBy === pass.broker.clusterId);
    if (
      !isBlocked &&
      (await this.#block(
        pass,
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
    const nowMs = pass.broker.runtime.clock.monotonicMs();
    if (this.#quiet?.ends !== ends) {
      this.#quiet = { ends, sinceMs: nowMs };
    }
    if (nowMs - this.#quiet.sinceMs < QUIET_MS) {
      throw new Error("the mirror cannot block its source: stop the producers, or promote --now");
    }
    return true;
  }

  /** Returns false if the source cannot be blocked. */
  async #block(pass: Pass, topicIds: readonly string[]): Promise<boolean> {
    if (this.#source.block === undefined || this.#isRefused) {
      return false;
    }
    try {
      await this.#source.block(pass.mirror, topicIds);
    } catch (error) {
      this.#isRefused = isMillraceError(error) && /AUTHORIZATION|POLICY/.test(error.code);
      if (!this.#isRefused) {
        throw error;
      }
    }
    if (pass.mirror.isSourceBlocked === this.#isRefused) {
      await pass.store({ isSourceBlocked: !this.#isRefused });
    }
    return !this.#isRefused;
  }
}

/** Returns whether every partition has the records that the promotion waits for. */
export function hasArrived(pass: Pass, view: SourceView): boolean {
  return pass.topics("copying").every(({ entry, topic }) => {
    const ends = pass.mirror.isOnce
      ? entry.stops
      : (view.topics.get(topic.name)?.partitions ?? []).map((each) => each?.endOffset);
    const hasReached = (end: number | undefined, partition: number): boolean => {
      const progress = pass.progressOf(topic.topicId, partition);
      // A lag of 0 shows that the leader has just compared its log with the source's.
      const isCompared = pass.mirror.isOnce || progress?.lagMs === 0;
      return isCompared && (progress?.endOffset ?? -1) >= (end ?? Number.POSITIVE_INFINITY);
    };
    return entry.divergence === null && ends.every(hasReached);
  });
}

/** Ends the copying of a mirror whose last records, schemas and groups have arrived. */
export async function stopCopying(
  pass: Pass,
  view: SourceView,
  { notes, hasDelayedRecords }: { notes: readonly string[]; hasDelayedRecords: boolean },
): Promise<void> {
  const { isOnce } = pass.mirror;
  let delayedRecords = 0;
  for (const { entry, topic } of pass.topics("copying")) {
    const source = view.topics.get(topic.name);
    const ends = topic.partitions.map(
      ({ partition }) => pass.progressOf(topic.topicId, partition)?.endOffset,
    );
    const sourceEnds = isOnce
      ? entry.stops
      : source && allPartitions(source).map(({ endOffset }) => endOffset);
    assertDrained(topic.name, ends, sourceEnds);
    delayedRecords += hasDelayedRecords ? 0 : (source?.delayedRecords ?? 0);
  }
  // The block does not stop the source's registry, which may go on issuing ids.
  const leavesSchemaGap = !isOnce && !isKafka(pass.mirror.address);
  const state = isOnce ? "deleting" : "promoting";
  const topics = isOnce ? [] : withSourceStarts(pass, view);
  const allNotes = isOnce || pass.mirror.isSourceBlocked ? notes : [SOURCE_NOT_BLOCKED, ...notes];
  await pass.store({ state, delayedRecords, notes: allNotes }, { leavesSchemaGap, topics });
}

/** Ends the block of a topic that a reversal has left out, because the other cluster deleted it. */
function release(pass: Pass, { entry, topic: { name, topicId } }: OwnTopic): Promise<void> {
  const note = `topic ${name} is writable again, with the records that it had before the switch-over`;
  const topics = [{ topicId, entry: { ...entry, mirror: "", phase: "writable" } } as const];
  return pass.store({ notes: storedNotes([...pass.mirror.notes, note]) }, { topics });
}

/** Makes the topics of a stopped mirror writable, and ends the mirror when all are. */
export async function finishPromotion(pass: Pass): Promise<void> {
  await pass.readProgress();
  await pass.forEachTopic("sealing", async (own) => {
    if (pass.settled(own.topic).every(({ openTransactions }) => openTransactions.length === 0)) {
      await pass.storeTopic(own, { phase: "writable" });
    }
  });
  await pass.forEachTopic("copying", async (own) => {
    const partitions = pass.settled(own.topic);
    const open = partitions.flatMap(({ openTransactions, partition }) =>
      openTransactions.map((each) => ({ ...each, partition })),
    );
    const aborted = open.filter(({ producerId }) => !pass.mirror.committing.includes(producerId));
    await pass.storeTopic(own, {
      phase: open.length > 0 ? "sealing" : "writable",
      generation: own.entry.generation + 1,
      promotionKind: promotionKind(pass),
      // The old source differs from a diverged copy at an unknown offset, so it cannot be truncated.
      cuts: own.entry.divergence === null ? partitions.map(({ endOffset }) => endOffset) : [],
      aborted,
      divergence: null,
    });
  });
  await pass.forEachTopic("blocked", (own) => release(pass, own));
  if (pass.topics("copying", "sealing", "blocked").length > 0) {
    return;
  }
  const trim = (own: OwnTopic): Promise<void> => trimToStarts(pass, own);
  if (await pass.forEachTopic("writable", trim)) {
    await forgetCut(pass);
    await (pass.mirror.state === "deleting"
      ? removeMirror(pass, pass.mirror)
      : pass.store({ state: "promoted", credentials: null, sealedSecrets: null }));
  }
}
