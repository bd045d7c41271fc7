// Retention deletes whole segments, so a segment must be a small part of what a log keeps. These
// derived limits only end segments: unlike `segment.bytes`, they refuse no batch.

import { isCompacted, type LogConfig } from "./log-config.js";

/** A log then exceeds its retention by at most an eighth. */
const SEGMENTS_PER_RETENTION = 8;
const ROLL_MS_MIN = 60_000;
/** Also the size below which an append ends no segment for its age, because timestamps may jump. */
export const ROLL_BYTES_MIN = 1024 * 1024;

export type RetentionRolls = Pick<LogConfig, "rollBytes" | "rollMs">;

/**
 * Returns the limits that follow from a log's retention, where they are below its segments' own.
 * @param entries the explicit settings; a chosen limit of segments stays as it is
 */
export function retentionRolls(
  config: LogConfig,
  entries: Readonly<Record<string, string>>,
): RetentionRolls {
  if (isCompacted(config)) {
    return {};
  }
  const share = (key: "retentionBytes" | "retentionMs"): number => {
    const limits = [config[key], config.localRetention?.[key] ?? -1].filter((it) => it >= 0);
    return Math.ceil(Math.min(...limits) / SEGMENTS_PER_RETENTION);
  };
  const rollBytes = Math.max(ROLL_BYTES_MIN, share("retentionBytes"));
  const rollMs = Math.max(ROLL_MS_MIN, share("retentionMs"));
  return {
    ...(!("segment.bytes" in entries) && rollBytes < config.segmentBytes && { rollBytes }),
    ...(!("segment.ms" in entries) && rollMs < config.segmentMs && { rollMs }),
  };
}
