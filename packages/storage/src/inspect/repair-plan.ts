// Plans the ranges that a repair gives up, segment by segment. Reads only.

import type { DamagedRange } from "../segment/survey.js";
import {
  type InspectRuntime,
  type LogAtRest,
  missingFront,
  surveyLogSegment,
} from "./log-at-rest.js";

export interface SegmentPlan {
  readonly baseOffset: number;
  /** The whole segment file is missing. */
  readonly isMissing: boolean;
  readonly sizeBytes: number;
  readonly ranges: readonly DamagedRange[];
}

/** Segments with something to repair, in order. */
export async function planRepair(
  runtime: InspectRuntime,
  log: LogAtRest,
): Promise<readonly SegmentPlan[]> {
  const plans = planFront(log);
  for (const index of log.bases.keys()) {
    const { baseOffset, sizeBytes, survey } = await surveyLogSegment(runtime, log, { index });
    if (survey.damaged.length > 0) {
      plans.push({ baseOffset, isMissing: false, sizeBytes, ranges: survey.damaged });
    }
  }
  return plans;
}

/** A segment in the place of those that are missing between the log start and the first one. */
function planFront(log: LogAtRest): SegmentPlan[] {
  const missing = missingFront(log);
  if (missing === undefined) {
    return [];
  }
  const range: DamagedRange = {
    from: 0,
    to: 0,
    baseOffset: missing.from,
    endOffset: missing.to,
    problem: "the segment is missing",
    leaderEpoch: Math.max(0, log.epochs.epochAt(missing.from)),
    maxTimestamp: -1,
  };
  return [{ baseOffset: missing.from, isMissing: true, sizeBytes: 0, ranges: [range] }];
}
