// A led partition with its holders, and what retention would delete without some of them.

import type { Offset } from "@millrace/protocol";
import type { RetentionForecast } from "@millrace/storage";
import type { Partition } from "../../partitions/partition.js";
import type { WeighedHold } from "./bounds.js";
import { isFirm, isIdle, unreadMsMaxOf } from "./rules.js";
import type { Holder } from "./survey.js";

/** The holders that stay when some have given way. */
const staying = {
  none: (): boolean => true,
  idle: (holder: Holder): boolean => !isIdle(holder),
  all: isFirm,
};

export class HeldLog {
  readonly partition: Partition;
  /** The lowest first. */
  readonly holders: readonly Holder[];
  readonly #nowMs: number;
  /** The end of the log when its holders were asked for. */
  readonly #endOffset: Offset;
  /** By the kept offset. A pass asks for the same few many times. */
  #forecasts = new Map<Offset | undefined, RetentionForecast>();
  #forecastFor: { readonly config: unknown; readonly logStartOffset: Offset } | undefined;

  constructor(partition: Partition, holders: readonly Holder[], nowMs: number) {
    this.partition = partition;
    this.holders = holders;
    this.#nowMs = nowMs;
    this.#endOffset = partition.lastStableOffset;
  }

  /** The expired bytes on disk that the holders keep. */
  get heldBytes(): number {
    return this.#forecast().freedBytes - this.without("none").freedBytes;
  }

  /** The end of the segments on disk that retention would delete without holders. */
  get expiredOffset(): Offset {
    return this.#forecast().keptOffset;
  }

  /** The end of the segments that no group keeps any longer, because of their age. */
  get overdueOffset(): Offset {
    return this.#compute(this.keptOffset("all"), unreadMsMaxOf(this.partition.log.config))
      .keptOffset;
  }

  /** Returns the offset from which records stay if these groups give way. */
  keptOffset(groups: keyof typeof staying = "none"): Offset {
    return this.holders.find(staying[groups])?.offset ?? this.#endOffset;
  }

  /** Returns what retention deletes if these groups give way. */
  without(groups: keyof typeof staying): RetentionForecast {
    return this.#forecast(this.keptOffset(groups));
  }

  weigh(): WeighedHold {
    const { partition } = this;
    const holder = this.holders.find(isFirm);
    const [none, idle, all] = [this.without("none"), this.without("idle"), this.without("all")];
    return {
      partition,
      firm: holder && { kind: holder.kind === "jobs" ? "jobs" : "letters", offset: holder.offset },
      giveWay: (step) => ({ partition, offset: this.without(step).keptOffset, cause: "disk" }),
      freedBy: { idle: idle.freedBytes - none.freedBytes, all: all.freedBytes - none.freedBytes },
      firmBytes: this.#forecast().freedBytes - all.freedBytes,
    };
  }

  #forecast(keptOffset?: Offset): RetentionForecast {
    const { config, logStartOffset } = this.partition.log;
    if (
      this.#forecastFor?.config !== config ||
      this.#forecastFor.logStartOffset !== logStartOffset
    ) {
      this.#forecastFor = { config, logStartOffset };
      this.#forecasts = new Map();
    }
    const forecast = this.#forecasts.get(keptOffset) ?? this.#compute(keptOffset);
    this.#forecasts.set(keptOffset, forecast);
    return forecast;
  }

  #compute(keptOffset?: Offset, ageMs?: number): RetentionForecast {
    const { lastStableOffset: highWatermark, log } = this.partition;
    const { config, logStartOffset } = log;
    const retentionMs = ageMs ?? config.retentionMs;
    // Records that `retention.bytes` deletes end no hold.
    const rules = { retentionMs, retentionBytes: -1, highWatermark, logStartOffset, keptOffset };
    return log.forecastRetention({ ...rules, nowMs: this.#nowMs });
  }
}
