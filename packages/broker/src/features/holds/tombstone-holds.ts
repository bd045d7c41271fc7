// Keeps the tombstones that a group has not read. The leader reports its log as compacted only up to
// the lowest holder, and no replica removes a tombstone beyond that (ADR 56).

import type { Offset, PartitionHold } from "@millrace/protocol";
import { deletionTime } from "@millrace/runtime";
import { isCompacted } from "@millrace/storage";
import type { Partition } from "../../partitions/partition.js";
import type { HeldTombstones } from "../../partitions/replica-cleaning.js";
import type { HoldBounds, Release, WeighedHold } from "./bounds.js";
import { type HoldRules, isIdle, UNREAD_MS_MAX } from "./rules.js";
import type { HoldsBroker } from "./services.js";
import { type Holder, type HoldSurvey, othersBefore } from "./survey.js";
import { TombstoneBytes } from "./tombstone-bytes.js";

interface Parts {
  readonly bounds: HoldBounds;
  readonly rules: HoldRules;
  readonly survey: HoldSurvey;
}

/** The holders of a partition's tombstones at the last survey. */
interface Held {
  /** The lowest first. */
  readonly holders: readonly Holder[];
  /** Without holders, compaction would remove the tombstones before this offset. */
  readonly dueOffset: Offset;
  readonly bytes: TombstoneBytes;
}

export class TombstoneHolds implements HeldTombstones {
  readonly #broker: HoldsBroker;
  readonly #parts: Parts;
  /** No holder needs a tombstone before this offset. A later group cannot have read what it deletes. */
  readonly #freeTo = new WeakMap<Partition, Offset>();
  readonly #held = new WeakMap<Partition, Held>();

  constructor(broker: HoldsBroker, parts: Parts) {
    this.#broker = broker;
    this.#parts = parts;
  }

  heldFrom(partition: Partition): Offset {
    const { isLeading, log, topic } = partition;
    const freeTo = this.#freeTo.get(partition) ?? 0;
    const mayHold = isLeading && isCompacted(log.config) && freeTo < log.cleanedTo;
    return mayHold && this.#parts.rules.keeps(topic, "delete.retention.ms").groups
      ? freeTo
      : Number.POSITIVE_INFINITY;
  }

  holdOf(partition: Partition): PartitionHold | undefined {
    const { logs, runtime } = this.#broker;
    const [held, from] = [this.#held.get(partition), this.heldFrom(partition)];
    const lowest = held?.holders[0];
    const sinceMs = logs.cleaner.firstHorizonBeyond(partition.log, from);
    if (held === undefined || lowest === undefined || sinceMs > deletionTime(runtime.clock)) {
      return undefined;
    }
    const { groupId: holder, kind, offset } = lowest;
    const untilMs = Math.floor(sinceMs + UNREAD_MS_MAX);
    return {
      holder,
      offset,
      jobId: null,
      heldBytes: held.bytes.before(held.dueOffset),
      kind,
      untilMs,
      isOfTombstones: true,
      isOfSteps: false,
      others: othersBefore(lowest, held.dueOffset),
    };
  }

  /** The next survey finds the stored end of a hold that gives way. */
  weigh(): WeighedHold[] {
    return [...this.#broker.partitions].flatMap((partition): WeighedHold | [] => {
      const held = this.#held.get(partition);
      if (!held?.bytes.before(held.dueOffset) || !Number.isFinite(this.heldFrom(partition))) {
        return [];
      }
      const { bytes, dueOffset, holders } = held;
      const readOffset = holders.find((holder) => !isIdle(holder))?.offset ?? dueOffset;
      const ends = { idle: Math.min(dueOffset, readOffset), all: dueOffset };
      return {
        partition,
        freedBy: { idle: bytes.before(ends.idle), all: bytes.before(ends.all) },
        firmBytes: 0,
        firm: undefined,
        giveWay: (step) => ({ partition, offset: ends[step], cause: "tombstones" }),
      };
    });
  }

  async survey(nowMs: number): Promise<void> {
    const { bounds, survey } = this.#parts;
    const { logs, partitions, runtime } = this.#broker;
    const asked = [...partitions].filter((partition) => Number.isFinite(this.heldFrom(partition)));
    const cleanedTo = new Map(asked.map((partition) => [partition, partition.log.cleanedTo]));
    const found = await survey.holders(asked, () => ({ letters: false, groups: true }));
    const releases: Release[] = [];
    for (const [partition, holders] of found) {
      const [lowest] = holders;
      const end = cleanedTo.get(partition) ?? 0;
      const freeTo = Math.max(
        Math.min(end, lowest?.offset ?? end),
        this.#freeTo.get(partition) ?? 0,
      );
      this.#freeTo.set(partition, freeTo);
      const dueOffset = Math.min(end, logs.cleaner.overdueOffset(partition.log, nowMs));
      const bytes = this.#held.get(partition)?.bytes ?? new TombstoneBytes();
      await bytes.count(partition, runtime, { from: freeTo, to: dueOffset });
      this.#held.set(partition, { holders, dueOffset, bytes });
      const overdue = Math.min(
        end,
        logs.cleaner.overdueOffset(partition.log, nowMs - UNREAD_MS_MAX),
      );
      if (freeTo < overdue) {
        releases.push({ partition, offset: overdue, cause: "tombstones" });
      }
    }
    if (releases.length > 0 && (await bounds.end(releases))) {
      for (const { offset, partition } of releases) {
        this.#freeTo.set(partition, offset);
      }
    }
  }
}
