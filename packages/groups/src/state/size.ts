// Estimates the coordinator's memory that clients fill. The figures were measured under Node 20 and
// rounded up.

import type { GroupRecordBody } from "@millrace/protocol";
import type { ClassicMember, GroupState } from "./group-state.js";

/** Its maps, while they are empty. */
export const GROUP_BYTES = 1_500;
/** Entries, objects, timers and lists of a few partitions. */
const MEMBER_BYTES = 1_500;
/** With the map of its topic. */
const OFFSET_BYTES = 700;
const PAGE_BYTES = 300;
const CHARACTER_BYTES = 2;

/** Returns the bytes that clients may still fill; negative beyond the limit. */
export function freeBytes({ config, filledElsewhere, usage }: GroupState): number {
  return config.stateBytesMax - (usage.get("bytes") ?? 0) - filledElsewhere();
}

export function sizeOfMember({ regex, settings }: GroupRecordBody<"member">): number {
  const texts = [...settings.topics, ...(regex ? [regex.source, ...regex.named] : [])];
  const characters = texts.reduce((sum, { length }) => sum + length, 0);
  return MEMBER_BYTES + CHARACTER_BYTES * characters;
}

export function sizeOfClassicMember({ assignment, protocols }: ClassicMember): number {
  return protocols.reduce(
    (sum, { metadata, name }) => sum + metadata.length + CHARACTER_BYTES * name.length,
    MEMBER_BYTES + assignment.length,
  );
}

export function sizeOfOffset({
  metadata,
  progress,
}: Pick<GroupRecordBody<"offset">, "metadata" | "progress">): number {
  return OFFSET_BYTES + CHARACTER_BYTES * (metadata?.length ?? 0) + (progress?.length ?? 0);
}

export const sizeOfPage = ({ jobs }: GroupRecordBody<"page">): number => PAGE_BYTES + jobs.length;

export const sizeOfPending = ({ offsets }: GroupRecordBody<"pending">): number =>
  offsets.reduce((sum, offset) => sum + sizeOfOffset({ ...offset, progress: null }), OFFSET_BYTES);

/** These are held now, or (negative) no longer. */
export function fill({ usage }: GroupState, bytes: number): void {
  if (bytes !== 0) {
    usage.set("bytes", (usage.get("bytes") ?? 0) + bytes);
  }
}
