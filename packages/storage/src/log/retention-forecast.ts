// Computes how much of a log a retention would free now, for the plan of a change. Pure.

import type { Segment } from "../segment/segment.js";
import { planRetention, type RetentionRules } from "./retention-plan.js";

export interface RetentionForecast {
  readonly freedBytes: number;
  /** The first offset of the oldest segment that stays, or the log's end. */
  readonly keptOffset: number;
  /** The size of that segment. */
  readonly keptSegmentBytes: number;
}

/** A segment without timestamps counts as new. */
export function forecastRetention(
  segments: readonly Pick<Segment, "baseOffset" | "endOffset" | "maxTimestamp" | "sizeBytes">[],
  rules: RetentionRules,
): RetentionForecast {
  const count = planRetention(
    segments.map(({ endOffset, maxTimestamp, sizeBytes }) => ({
      endOffset,
      sizeBytes,
      newestMs: maxTimestamp < 0 ? rules.nowMs : maxTimestamp,
    })),
    rules,
  );
  return {
    freedBytes: segments.slice(0, count).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0),
    keptOffset: segments[count]?.baseOffset ?? segments.at(-1)?.endOffset ?? 0,
    keptSegmentBytes: segments[count]?.sizeBytes ?? 0,
  };
}
