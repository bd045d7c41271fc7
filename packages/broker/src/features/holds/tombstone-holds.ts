// Keeps the tombstones that a group has not read. The leader reports its log as compacted only up to
// the lowest holder, and no replica removes a tombstone beyond that (ADR 56).

import type { Offset, PartitionHold } from "@millrace/protocol";
import { deletionTime } from "@millrace/runtime";
import { isCompacted } from "@millrace/storage";
import type { Partition } from "../../partitions/partition.js";
import type { HeldTombstones } from "../../partitions/replica-cleaning.js";
import type { HoldBounds, Release } from "./bounds.js";
import { type HoldRules, UNREAD_MS_MAX } from "./rules.js";
import type { HoldsBroker } from "./services.js";
import type { Holder, HoldSurvey } from "./survey.js";

interface Parts {
  readonly bounds: HoldBounds;
  readonly rules: HoldRules;
  readonly survey: HoldSurvey;
}

export class TombstoneHolds implements HeldTombstones {
  readonly #broker: HoldsBroker;
  readonly #parts: Parts;
  /** No holder needs a tombstone before this offset. A later group cannot have read what it deletes. */
  readonly #freeTo = new WeakMap<Partition, Offset>();
  readonly #lowest = new WeakMap<Partition, Holder | undefined>();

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
    const [lowest, from] = [this.#lowest.get(partition), this.heldFrom(partition)];
    const sinceMs = logs.cleaner.firstHorizonBeyond(partition.log, from);
    if (lowest === undefined || sinceMs > deletionTime(runtime.clock)) {
      return undefined;
    }
    const { groupId: holder, kind, offset } = lowest;
    const untilMs = Math.floor(sinceMs + UNREAD_MS_MAX);
    return { holder, offset, jobId: null, heldBytes: 0, kind, untilMs, isOfTombstones: true };
  }

  async survey(nowMs: number): Promise<void> {
    const { bounds, survey } = this.#parts;
    const { logs, partitions } = this.#broker;
    const asked = [...partitions].filter((partition) => Number.isFinite(this.heldFrom(partition)));
    const cleanedTo = new Map(asked.map((partition) => [partition, partition.log.cleanedTo]));
    const found = await survey.holders(asked, () => ({ letters: false, groups: true }));
    const releases: Release[] = [];
    for (const [partition, [lowest]] of found) {
      const end = cleanedTo.get(partition) ?? 0;
      const freeTo = Math.max(
        Math.min(end, lowest?.offset ?? end),
        this.#freeTo.get(partition) ?? 0,
      );
      this.#freeTo.set(partition, freeTo);
      this.#lowest.set(partition, lowest);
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
