// Tells retention where the records begin that are still needed (ADR 64).
//
// Invariants:
//   1. Where there can be holders, only the leader deletes by age. Followers and mirrors adopt its start.
//   2. The leader goes by committed positions, because a failover can take back a later one.
//   3. A position that the leader cannot learn holds the whole log.
//   4. A record that a group needs is deleted only after the metadata has recorded the hold's end.

import { isHidden, mirroredTopics } from "@millrace/controller";
import type { HeldPartition, Offset, PartitionHold } from "@millrace/protocol";
import { deletionTime, timeSlices } from "@millrace/runtime";
import type { Holds, StoreHold } from "../../extensions.js";
import type { Partition } from "../../partitions/partition.js";
import type { HeldJobs } from "../queues/shared.js";
import type { HoldBounds, Release, WeighedHold } from "./bounds.js";
import { HeldLog } from "./held-log.js";
import { type HoldRules, isFirm, type Keeps, UNREAD_MS_MAX, unreadMsMaxOf } from "./rules.js";
import type { HoldsBroker } from "./services.js";
import { type Holder, type HoldSurvey, othersBefore } from "./survey.js";
import type { TombstoneHolds } from "./tombstone-holds.js";

/** While records are held, the disks are checked this often. */
const DISK_CHECK_MS = 60_000;
const SLICE_MS = 10;

interface Parts {
  readonly bounds: HoldBounds;
  /** Undefined on a broker without queues. */
  readonly jobs: HeldJobs | undefined;
  readonly rules: HoldRules;
  readonly survey: HoldSurvey;
  readonly tombstones: TombstoneHolds;
}

export class RecordHolds implements Holds {
  readonly unreadMsMax = UNREAD_MS_MAX;
  readonly #broker: HoldsBroker;
  readonly #parts: Parts;
  /** As of each partition's last pass. */
  readonly #held = new WeakMap<Partition, HeldLog>();
  readonly #inStore = new WeakMap<Partition, StoreHold>();
  #checkAtMs = Number.POSITIVE_INFINITY;

  constructor(broker: HoldsBroker, parts: Parts) {
    this.#broker = broker;
    this.#parts = parts;
  }

  get isPassDue(): boolean {
    const { clock } = this.#broker.runtime;
    return clock.monotonicMs() >= this.#checkAtMs || this.#parts.bounds.isRefusing;
  }

  async keptOffsets(
    partitions: readonly Partition[],
    where: "disk" | "tier",
  ): Promise<Map<Partition, Offset>> {
    const { bounds, jobs, rules, survey, tombstones } = this.#parts;
    const { clock } = this.#broker.runtime;
    const nowMs = deletionTime(clock);
    const holdable = partitions.filter(({ topic }) => this.#canHaveHolders(topic));
    const asked = holdable.filter((it) => this.#decides(it) && mayHaveExpired(it, nowMs));
    const found = await survey.holders(asked, (topic) => rules.keeps(topic, "retention.ms"));
    const logs = Array.from(
      found,
      ([partition, holders]) => new HeldLog(partition, holders, nowMs),
    );
    const kept = new Map(holdable.map((partition) => [partition, 0]));
    for (const partition of partitions.filter((it) => !found.has(it))) {
      this.#held.delete(partition);
    }
    const releases: Release[] = [];
    const weighed: WeighedHold[] = [];
    const nextSlice = timeSlices(clock, SLICE_MS);
    for (const held of logs) {
      kept.set(held.partition, held.keptOffset());
      this.#held.set(held.partition, held);
      for (const holder of held.holders.filter((it) => it.kind === "jobs" && isFirm(it))) {
        jobs?.storeProgress(held.partition, holder.groupId, holder.storedOffset);
      }
      releases.push(...this.#overdue(held, where));
      if (where === "disk" && held.heldBytes > 0) {
        weighed.push(held.weigh());
      }
      await nextSlice();
    }
    if (where === "disk") {
      const all = weighed.concat(tombstones.weigh(), this.#weighSteps());
      for (const release of await bounds.judge(all)) {
        releases.push(release);
      }
      this.#checkAtMs =
        all.length > 0 ? clock.monotonicMs() + DISK_CHECK_MS : Number.POSITIVE_INFINITY;
    }
    // Under a chosen retention, only a silent coordinator gives way, and no group had a hold to end.
    const ends = releases.filter(
      ({ cause, partition }) =>
        cause === "tombstones" || rules.keeps(partition.topic, "retention.ms").groups,
    );
    const ofRecords = releases.filter(({ cause }) => cause !== "tombstones");
    for (const { offset, partition } of (await bounds.end(ends)) ? ofRecords : []) {
      kept.set(partition, Math.max(offset, kept.get(partition) ?? 0));
    }
    return kept;
  }

  noteInStore(partition: Partition, hold: StoreHold): void {
    this.#inStore.set(partition, hold);
  }

  async holdOf(partition: Partition, showsJob: boolean): Promise<PartitionHold | undefined> {
    const held = this.#held.get(partition);
    const { log, logStartOffset, wholeLog } = partition;
    const lowest = held?.holders[0];
    const heldBytes = wholeLog.copy ? this.#inStore.get(partition)?.heldBytes : held?.heldBytes;
    if (lowest === undefined || !heldBytes || !this.#stillHolds(partition, lowest)) {
      return undefined;
    }
    const { groupId: holder, kind } = lowest;
    const offset = Math.max(lowest.offset, logStartOffset);
    const arrivedAtMs = wholeLog.copy?.tier.oldest?.newestMs ?? log.oldestSegmentTimestamp;
    return {
      holder,
      offset,
      jobId:
        kind === "jobs" && showsJob
          ? ((await this.#parts.jobs?.idAt(partition, offset)) ?? null)
          : null,
      heldBytes,
      kind,
      untilMs: isFirm(lowest) ? null : arrivedAtMs + unreadMsMaxOf(log.config),
      isOfTombstones: false,
      isOfSteps: false,
      others: othersBefore(
        lowest,
        this.#inStore.get(partition)?.expiredOffset ?? held?.expiredOffset ?? 0,
      ),
    };
  }

  async keptJobs(partitions: readonly Partition[]): Promise<Map<Partition, Holder>> {
    const { rules, survey } = this.#parts;
    const asked = partitions.filter(({ topic }) => rules.queuesOf(topic).length > 0);
    const found = await survey.holders(asked, () => ({ letters: false, groups: false }));
    return new Map(
      [...found].flatMap(([partition, [oldest]]) => (oldest ? [[partition, oldest]] : [])),
    );
  }

  async heldPartitions(partitions: readonly Partition[], beside: string): Promise<HeldPartition[]> {
    const { rules, survey } = this.#parts;
    const nowMs = deletionTime(this.#broker.runtime.clock);
    const asked = partitions.filter(
      (it) => this.#canHaveHolders(it.topic) && this.#decides(it) && mayHaveExpired(it, nowMs),
    );
    const keepsOf = (topic: string): Keeps => rules.keeps(topic, "retention.ms");
    const found = await survey.holders(asked, keepsOf, beside || undefined);
    return [...found].flatMap(([replica, holders]) => {
      // Only a pass over the object store learns which chunks have expired.
      const expiredOffset = replica.wholeLog.copy
        ? this.#inStore.get(replica)?.expiredOffset || replica.lastStableOffset
        : new HeldLog(replica, holders, nowMs).expiredOffset;
      const listed = holders.map(({ groupId: holder, kind, offset }) => ({ kind, holder, offset }));
      return listed.length === 0
        ? []
        : { partition: replica.partition, expiredOffset, holders: listed };
    });
  }

  /** The steps of failed jobs give way last, together with the groups that have readers. */
  #weighSteps(): WeighedHold[] {
    return (this.#broker.extensions.stepHolds?.weigh() ?? []).map((steps) => ({
      partition: steps.partition,
      freedBy: { idle: 0, all: steps.failedBytes },
      firmBytes: steps.firmBytes,
      firm: { kind: "steps", offset: steps.firmOffset },
      giveWay: () => void steps.giveWay(),
    }));
  }

  /** Whether a holder of the last pass has not ended since, as far as this broker knows. */
  #stillHolds(partition: Partition, { groupId, kind, offset }: Holder): boolean {
    const { jobs, rules } = this.#parts;
    const from = Math.max(offset, partition.logStartOffset);
    const keeps = rules.keeps(partition.topic, "retention.ms");
    return kind === "jobs"
      ? rules.queuesOf(partition.topic).includes(groupId) && !jobs?.isPast(partition, groupId, from)
      : isFirm({ kind })
        ? keeps.letters
        : keeps.letters || keeps.groups;
  }

  #overdue(held: HeldLog, where: "disk" | "tier"): Release[] {
    const { partition } = held;
    const offset =
      where === "disk" ? held.overdueOffset : (this.#inStore.get(partition)?.overdueOffset ?? 0);
    const isLifted = held.keptOffset() < offset && offset <= held.keptOffset("all");
    return isLifted ? [{ partition, offset, cause: "age" }] : [];
  }

  #canHaveHolders(topic: string): boolean {
    const { rules } = this.#parts;
    const { groups, letters } = rules.keeps(topic, "retention.ms");
    return letters || groups || rules.queuesOf(topic).length > 0;
  }

  /** A mirror's copy and a topic that is being restored may not have their positions yet. */
  #decides({ isLeading, topicId }: Partition): boolean {
    const { image } = this.#broker.controller;
    const phase = mirroredTopics(image).get(topicId)?.phase ?? "writable";
    return isLeading && (phase === "writable" || phase === "blocked") && !isHidden(image, topicId);
  }
}

/** Spares the coordinators a question whose answer would change nothing. */
function mayHaveExpired({ log, wholeLog }: Partition, nowMs: number): boolean {
  const { cleanupPolicy, retentionMs } = log.config;
  const inStoreMs = wholeLog.copy?.tier.oldest?.newestMs ?? Number.POSITIVE_INFINITY;
  const onDiskMs = log.sizeBytes > 0 ? log.oldestSegmentTimestamp : Number.POSITIVE_INFINITY;
  const expires = cleanupPolicy !== "compact" && retentionMs >= 0;
  return expires && nowMs - Math.min(inStoreMs, onDiskMs) > retentionMs;
}
