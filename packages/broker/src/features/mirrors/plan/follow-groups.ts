// Copies the state of the source's groups and queues: offsets, progress and settings. Offsets are
// equal in both clusters, so none is translated.

import { type HoldEnd, isHidden } from "@millrace/controller";
import {
  DEAD_LETTER_MARKS_PREFIX,
  GROUP_ID_LENGTH_MAX,
  isMillraceError,
  MillraceError,
  marksGroupOfCopy,
} from "@millrace/protocol";
import { leadersIn } from "../../../history/epoch-ends.js";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { GroupOffset } from "../../cluster-requests.js";
import {
  countFinished,
  type QueueDefaults,
  recordQueue,
  truncateProgress,
} from "../../queues/shared.js";
import type { Source, SourceGroup, SourceOffset, SourceView } from "../sources/source.js";
import { partitionName } from "../topics.js";
import { isCompared, type Pass } from "../workers/pass.js";
import { ExpiryFollower, renewHoldEnds, sourceHoldEnds } from "./follow-holds.js";
import { explained, type Settings, SettingsFollower } from "./follow-settings.js";

/** Unchanged offsets are committed again after this time, because they would expire here. */
const REFRESH_MS = 86_400_000;

const positionOf = ({ metadata, offset, progress }: GroupOffset): string =>
  JSON.stringify([offset, metadata, progress?.join()]);

type CopiedOffset = GroupOffset & {
  /** The ends of holds in its topic, if the group has lost one of them. */
  readonly lostHolds?: readonly HoldEnd[] | undefined;
};

/** A position is copied again when this changes. */
const stateOf = (copied: CopiedOffset): string =>
  `${positionOf(copied)} ${copied.lostHolds?.reduce((sum, { offset }) => sum + offset, 0)}`;

const keyOf = (groupId: string, { partition, topicId }: GroupOffset): string =>
  `${topicId} ${partition} ${groupId}`;

/** One unfinished job holds a queue's offset, while its progress and its attempts go on. */
function hasReached(here: GroupOffset, there: GroupOffset, isQueue: boolean): boolean {
  if (!isQueue) {
    return here.offset >= there.offset;
  }
  return here.offset >= there.offset && countFinished(here) > countFinished(there);
}

/** Until a copy is compared with its source's new leader, it may still have the records that the source has lost. */
function awaitsComparison(
  view: SourceView,
  { beforeLoss, partition, topic = "" }: SourceOffset,
  here: ReturnType<Pass["progressOf"]>,
): boolean {
  const leader = view.topics.get(topic)?.partitions[partition];
  return (
    beforeLoss !== undefined && !isCompared(here, leader?.leaderEpoch ?? beforeLoss.leaderEpoch + 1)
  );
}

function noteLoss({ notes }: Pass, { groupId, isQueue }: SourceGroup, there: SourceOffset): void {
  const { beforeLoss, offset, partition, topic = "" } = there;
  if (offset < (beforeLoss?.offset ?? 0)) {
    notes.push(
      `${isQueue ? "queue" : "group"} ${groupId} continues at offset ${offset} of ${partitionName({ topic, partition })}, because the source has lost the records that it had read from there on`,
    );
  }
}

export class GroupFollower {
  readonly #source: Source;
  /** The last copied position by group, topic id and partition. */
  readonly #copied = new Map<string, string>();
  readonly #settings = new SettingsFollower();
  readonly #expiries = new ExpiryFollower();
  /** The groups whose last copy was refused, because they had members here. */
  readonly #busy = new Set<string>();
  /** The positions to copy again unless their group has reached them here, by the keys of `#copied`. */
  readonly #doubtful = new Set<string>();
  /** The leader epoch here of each position's copy, by the keys of `#copied`. */
  readonly #epochs = new Map<string, number | undefined>();
  #refreshedMs = Number.NEGATIVE_INFINITY;

  constructor(source: Source) {
    this.#source = source;
  }

  /** Needs the pass's progress. Rejects with the first failure, after all groups were tried. */
  async follow(pass: Pass, view: SourceView): Promise<void> {
    const nowMs = pass.broker.runtime.clock.monotonicMs();
    if (nowMs - this.#refreshedMs >= REFRESH_MS) {
      this.#refreshedMs = nowMs;
      this.#copied.clear();
      this.#busy.clear();
      this.#doubtful.clear();
      this.#epochs.clear();
    }
    const topicIds = new Map(
      pass
        .topics("copying")
        .filter(({ entry }) => entry.divergence === null)
        .filter(({ entry, topic }) => view.topics.get(topic.name)?.topicId === entry.sourceTopicId)
        .map(({ topic }) => [topic.name, topic.topicId]),
    );
    const groups = await this.#source.groups();
    const {
      expiredGroups = [],
      groupConfigs = [],
      queues = [],
    } = (await this.#source.groupMetadata?.()) ?? {};
    const configs = new Map<string, Settings>(groupConfigs.map((it) => [it.groupId, it.config]));
    const holdEnds = Map.groupBy(sourceHoldEnds(pass, view), ({ topicId }) => topicId);
    const followed = new Set<string>();
    // Settings can precede their group's first position, and name no topic.
    const unplaced = new Set(configs.keys());
    const expired = new Map(expiredGroups.map((it) => [it.groupId, it]));
    try {
      await inParallel(groups, async (group) => {
        const positions = await group.offsets(view);
        if (positions.length > 0) {
          unplaced.delete(group.groupId);
          expired.delete(group.groupId);
        }
        const offsets = positions.flatMap((there) => {
          const topicId = there.topic === undefined ? undefined : topicIds.get(there.topic);
          const here =
            topicId === undefined ? undefined : pass.progressOf(topicId, there.partition);
          if (here === undefined || there.offset < 0 || awaitsComparison(view, there, here)) {
            return [];
          }
          noteLoss(pass, group, there);
          // A group beyond the copied records would skip those written after a promotion.
          const position = truncateProgress({ ...there, topicId: here.topicId }, here.endOffset);
          const lostHolds = there.hasEndedHold ? holdEnds.get(here.topicId) : undefined;
          return [{ ...position, lostHolds }];
        });
        if (offsets.length > 0) {
          followed.add(group.groupId);
          await this.#copy(pass, { ...group, groupId: idHere(pass, group.groupId) }, offsets).catch(
            (error: unknown) => {
              throw explained(pass, group.groupId, error);
            },
          );
        }
      });
    } finally {
      for (const groupId of this.#busy) {
        pass.notes.push(`group ${groupId} has members here, so it keeps its own offsets`);
      }
    }
    await this.#expiries.follow(pass, [...expired.values()], {
      isCopy: (groupId, here) =>
        this.#copied.get(keyOf(groupId, here))?.startsWith(positionOf(here)),
      forget: (groupId, here) => this.#copied.delete(keyOf(groupId, here)),
    });
    await this.#settings.follow(pass, { configs, followed, unplaced });
    await inParallel(
      queues.filter(({ groupId }) => followed.has(groupId)),
      ({ createdTopics, ...queue }) => {
        const createdTopicIds = createdTopics.flatMap((name) => topicIds.get(name) ?? []);
        return recordQueue(pass.broker, { ...queue, createdTopicIds });
      },
    );
  }

  async #copy(pass: Pass, group: SourceGroup, offsets: readonly CopiedOffset[]): Promise<void> {
    const { image, own } = pass;
    const { groupId, isQueue } = group;
    if (groupId.length > GROUP_ID_LENGTH_MAX) {
      const reason = `a group id has at most ${GROUP_ID_LENGTH_MAX} characters here`;
      throw new MillraceError("INVALID_GROUP_ID", reason);
    }
    this.#noteLeaders(pass, groupId, offsets);
    if (offsets.some((each) => this.#doubtful.has(keyOf(groupId, each)))) {
      await this.#reviewDoubtful(pass, group, offsets);
    }
    const changed = offsets.filter(
      (each) => this.#copied.get(keyOf(groupId, each)) !== stateOf(each),
    );
    if (changed.length === 0) {
      return;
    }
    const defaults = isQueue ? defaultsHere(pass, await group.queueDefaults?.()) : undefined;
    try {
      await (isQueue ? own.replaceQueue(groupId, changed, defaults) : own.commit(groupId, changed));
      this.#busy.delete(groupId);
      const lost = new Set(changed.map(({ lostHolds }) => lostHolds ?? []));
      await renewHoldEnds(pass, [...lost].flat());
    } catch (error) {
      // A coordinator accepts the offsets of a hidden topic as soon as it knows the topic.
      const isEarly = changed.some(({ topicId }) => isHidden(image, topicId));
      if (!isMillraceError(error) || error.code !== "NON_EMPTY_GROUP" || isEarly) {
        throw error;
      }
      this.#busy.add(groupId);
    }
    for (const entry of changed) {
      this.#copied.set(keyOf(groupId, entry), stateOf(entry));
      if (this.#busy.has(groupId)) {
        this.#doubtful.add(keyOf(groupId, entry));
      }
    }
  }

  /** A new leader may copy records a second time, which a position of an earlier epoch takes for new. */
  #noteLeaders({ image }: Pass, groupId: string, offsets: readonly GroupOffset[]): void {
    const leaderOf = leadersIn(image);
    for (const each of offsets) {
      const key = keyOf(groupId, each);
      const epoch = leaderOf(each)?.leaderEpoch;
      if (this.#epochs.has(key) && this.#epochs.get(key) !== epoch) {
        this.#doubtful.add(key);
      }
      this.#epochs.set(key, epoch);
    }
  }

  /**
   * Marks each doubtful position for another copy, unless the group has reached it here. A killed member
   * stays in its group until its session ends, and the source's position may never change again.
   */
  async #reviewDoubtful(
    { own }: Pass,
    { groupId, isQueue }: SourceGroup,
    offsets: readonly GroupOffset[],
  ): Promise<void> {
    let positions: readonly GroupOffset[];
    try {
      positions = await own.offsets(groupId);
    } catch (error) {
      // A member's open transaction hides the positions until a later pass.
      if (isMillraceError(error) && error.code === "UNSTABLE_OFFSET_COMMIT") {
        return;
      }
      throw error;
    }
    const reached = new Map(positions.map((here) => [keyOf(groupId, here), here]));
    for (const there of offsets) {
      const key = keyOf(groupId, there);
      const here = reached.get(key);
      const isReached = here !== undefined && hasReached(here, there, isQueue);
      if (this.#doubtful.delete(key) && !isReached) {
        this.#copied.delete(key);
      }
    }
    const isEqual = (there: GroupOffset): boolean => {
      const here = reached.get(keyOf(groupId, there));
      return here !== undefined && positionOf(here) === positionOf(there);
    };
    if (offsets.every(isEqual)) {
      this.#busy.delete(groupId);
    }
  }
}

/** Translates the topic ids in a queue's defaults. */
function defaultsHere(pass: Pass, there: QueueDefaults | undefined): QueueDefaults | undefined {
  if (!there?.startOnlyFor) {
    return there;
  }
  const ids = new Map(
    pass.topics("copying").map(({ entry, topic }) => [entry.sourceTopicId, topic.topicId]),
  );
  const startOnlyFor = there.startOnlyFor.flatMap(({ partitions, topicId }) => {
    const here = ids.get(topicId);
    return here === undefined ? [] : [{ topicId: here, partitions }];
  });
  return { ...there, startOnlyFor };
}

/** The group that marks the dead letters of a topic with a long name ends with the topic's id. */
function idHere(pass: Pass, groupId: string): string {
  const isShortened = groupId.startsWith(DEAD_LETTER_MARKS_PREFIX) && groupId.includes("~");
  const ids = (isShortened ? pass.topics("copying") : []).flatMap(
    ({ entry, topic }) =>
      marksGroupOfCopy(groupId, { name: topic.name, topicId: entry.sourceTopicId }, topic) ?? [],
  );
  return ids[0] ?? groupId;
}
