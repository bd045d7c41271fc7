// The value of `JOB_RUN_HEADER`: "ATTEMPTS STARTED_AT FINISHED_AT", in decimal. Readers ignore further fields.

import type { TimestampMs } from "../ids.js";

/** The attempt that has produced a result. Both times are by its worker's clock. */
export interface JobRun {
  readonly attempts: number | null;
  readonly startedAt: TimestampMs | null;
  readonly finishedAt: TimestampMs;
}

export const jobRunText = ({
  attempts,
  finishedAt,
  startedAt,
}: Record<keyof JobRun, number>): string => `${attempts} ${startedAt} ${finishedAt}`;

/** @param timestamp that of the result, which stands for the end if the header is absent or malformed */
export function parseJobRun(text: string | undefined, timestamp: TimestampMs): JobRun {
  const fields = /^(\d{1,9}) (\d{1,15}) (\d{1,15})(?: |$)/.exec(text ?? "")?.map(Number) ?? [];
  const [, attempts = null, startedAt = null, finishedAt = timestamp] = fields;
  return { attempts, startedAt, finishedAt };
}
