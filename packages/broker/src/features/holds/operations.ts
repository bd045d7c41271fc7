// A coordinator's answer to the question of how far its groups have come in some partitions.

import { type EndedHold, endedHolds, type MetadataImage, queueObjects } from "@millrace/controller";
import { type GroupCoordinator, positionEpochOf, type TopicPositions } from "@millrace/groups";
import {
  DEAD_LETTER_MARKS_PREFIX,
  deadLetterMarksGroup,
  type HoldKind,
  type ResponseOf,
} from "@millrace/protocol";
import type { NativeOperation } from "../../handlers/base/handler.js";
import { within } from "../../util/within.js";
import { hasEnded } from "./ended-holds.js";
import { type HoldRules, isFirm, isIdle } from "./rules.js";
import type { HoldsBroker } from "./services.js";

/** A shard that cannot commit must not hold up the others. A request to the own node has no timeout. */
const COMMIT_TIMEOUT_MS = 750;

/** A response names this many groups without readers, beside the lowest ones. */
const IDLE_MAX = { partition: 50, response: 2_000 };

type Holder = ResponseOf<"describeHolds">["holders"][number];

/** Returns undefined for a group that holds nothing. */
function kindOf(
  image: MetadataImage,
  rules: HoldRules,
  { groupId, hasMembers, isQueue, isRead, topic }: TopicPositions,
): HoldKind | undefined {
  if (groupId.startsWith(DEAD_LETTER_MARKS_PREFIX)) {
    return groupId === deadLetterMarksGroup(topic) ? "letters" : undefined;
  }
  if (isQueue && rules.queuesOf(topic.name).includes(groupId)) {
    return "jobs";
  }
  if (isQueue && queueObjects.all(image).get(groupId)?.expiresUnfinished === true) {
    return undefined;
  }
  return isRead ? "reading-group" : hasMembers ? "unsubscribed-group" : "idle-group";
}

/** Keeps the holders that can be the lowest of their kind, also once the leader has fitted them to its log. */
class LowestHolders {
  readonly #beside: string | undefined;
  readonly idle: Pick<Holder, "groupId" | "index" | "offset">[] = [];
  readonly #idleCounts: number[] = [];
  readonly #listed: Holder[] = [];
  readonly #byOffset: Partial<Record<HoldKind, Holder>>[] = [];
  readonly #byEpoch: Partial<Record<HoldKind, Holder>>[] = [];

  /** @param beside a group that is kept in any case, as the firm holders are */
  constructor(beside: string | undefined) {
    this.#beside = beside;
  }

  add(holder: Holder): void {
    const { index, kind, leaderEpoch, offset } = holder;
    if (isFirm(holder) || holder.groupId === this.#beside) {
      this.#listed.push(holder);
      return;
    }
    const idleCount = this.#idleCounts[index] ?? 0;
    if (isIdle(holder) && idleCount < IDLE_MAX.partition && this.idle.length < IDLE_MAX.response) {
      this.#idleCounts[index] = idleCount + 1;
      this.idle.push({ index, groupId: holder.groupId, offset });
    }
    const [byOffset = {}, byEpoch = {}] = [this.#byOffset[index], this.#byEpoch[index]];
    if (offset < (byOffset[kind]?.offset ?? Number.POSITIVE_INFINITY)) {
      this.#byOffset[index] = { ...byOffset, [kind]: holder };
    }
    if (
      leaderEpoch >= 0 &&
      leaderEpoch < (byEpoch[kind]?.leaderEpoch ?? Number.POSITIVE_INFINITY)
    ) {
      this.#byEpoch[index] = { ...byEpoch, [kind]: holder };
    }
  }

  all(): Holder[] {
    const lowest = [this.#byOffset, this.#byEpoch].flat().flatMap((kinds) => Object.values(kinds));
    return [...this.#listed, ...new Set(lowest)];
  }
}

/** Returns undefined for a group without readers whose hold has ended. */
function holderOf(
  ended: ReadonlyMap<string, EndedHold>,
  positions: TopicPositions,
  { index, kind, partition }: Pick<Holder, "index" | "kind"> & { readonly partition: number },
): Holder | undefined {
  const { groupId, offsets } = positions;
  const row = isIdle({ kind }) && ended.size > 0 && ended.get(String(partition));
  if (row && hasEnded(positions, partition, row)) {
    return undefined;
  }
  // A group reads a partition without an offset from the log's start.
  const stored = offsets.get(partition);
  return {
    index,
    kind,
    groupId,
    offset: stored?.offset ?? 0,
    leaderEpoch: stored === undefined ? -1 : positionEpochOf(stored, positions),
    progress: kind === "letters" ? (stored?.progress ?? null) : null,
  };
}

export const describeHolds: NativeOperation<
  "describeHolds",
  HoldsBroker & { readonly rules: HoldRules }
> = {
  authorize: { callers: "nodes" },
  audit: "none",
  quota: "exempt",
  async handle({ controller, groups, rules, runtime }, { beside, partitions }, { caller }) {
    const indexed = partitions.map((place, index) => ({ ...place, index }));
    const asked = Map.groupBy(indexed, ({ topicId }) => topicId);
    const lowest = new LowestHolders(beside);
    const steps = caller.steps();
    const shards: number[] = [];
    const scan = async (coordinator: GroupCoordinator): Promise<void> => {
      await within(runtime.clock, COMMIT_TIMEOUT_MS, coordinator.whenCommitted());
      for (const positions of coordinator.positions((topicId) => asked.has(topicId))) {
        const kind = kindOf(controller.image, rules, positions);
        const ended = endedHolds.of(positions.topic.topicId).all(controller.image);
        for (const { index, partition } of (kind && asked.get(positions.topic.topicId)) ?? []) {
          const holder = kind && holderOf(ended, positions, { index, kind, partition });
          if (holder !== undefined) {
            lowest.add(holder);
          }
        }
        await steps.next();
      }
      // A failover could take back an offset that is not committed yet.
      await within(runtime.clock, COMMIT_TIMEOUT_MS, coordinator.whenCommitted());
    };
    await Promise.allSettled(
      groups.byShard().map(async ([shard, coordinator]) => {
        await scan(coordinator);
        shards.push(shard);
      }),
    );
    return { body: { shards, holders: lowest.all(), idle: lowest.idle } };
  },
};
