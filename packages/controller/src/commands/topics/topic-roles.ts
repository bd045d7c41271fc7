// Stores the roles that clients declare, and those that an operator or a mirror decides.

import { deadLetterTopicOf, type TopicId, type TopicRole } from "@millrace/protocol";
import { type MetadataImage, topicConfig } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import { roleOf, roleRecord } from "../../image/topic-roles.js";
import type { CommandContext, CommandOutcome } from "../command.js";
import { flagDefinedRetention, hasOperatorsRetention, RETENTION_KEY } from "./defined-retention.js";

export interface RoleChange extends Pick<TopicRole, "owner" | "role"> {
  readonly topicId: TopicId;
  readonly isShared?: boolean;
  /** Default: now. */
  readonly sinceMs?: number;
}

/** Returns the change that a declaration makes; undefined if the stored role stays. */
export function declaredChange(image: MetadataImage, wanted: RoleChange): RoleChange | undefined {
  const known = roleOf(image, wanted.topicId);
  if (known === undefined || (known.role === "jobs" && wanted.role === "wakes")) {
    return wanted;
  }
  if (wanted.role !== "letters" || known.isShared) {
    return undefined;
  }
  // A queue keeps its jobs without a role, so the letters in its topic get theirs.
  return known.role === "jobs"
    ? { ...wanted, isShared: true }
    : known.role === "letters" && known.owner !== wanted.owner
      ? { ...known, topicId: wanted.topicId, isShared: true }
      : undefined;
}

export const roleChangeRecord = (
  { isShared = false, owner, role, sinceMs, topicId }: RoleChange,
  nowMs: number,
): MetadataRecord =>
  roleRecord(topicId, { role, owner, isShared, sinceMs: sinceMs ?? Math.floor(nowMs) });

/**
 * Whether the `retention.ms` of a queue's dead letters is a copy of the queue's, as 0.10.0 made it.
 * The queue's role ends the question, so an equal value that is set later is an operator's.
 */
export function hasCopiedRetention(image: MetadataImage, queue: string): boolean {
  const [jobs, dead] = [queue, deadLetterTopicOf(queue)].map((it) => image.topicsByName.get(it));
  return (
    jobs !== undefined &&
    dead !== undefined &&
    roleOf(image, jobs.topicId) === undefined &&
    hasOperatorsRetention(image, dead) &&
    topicConfig(image, dead.name).get(RETENTION_KEY) ===
      topicConfig(image, queue).get(RETENTION_KEY)
  );
}

export function declarationRecords(
  image: MetadataImage,
  wanted: readonly RoleChange[],
  nowMs: number,
): MetadataRecord[] {
  const changes = wanted.flatMap((it) => declaredChange(image, it) ?? []);
  const flags = changes
    .filter(({ owner, role }) => role === "jobs" && hasCopiedRetention(image, owner))
    .flatMap(({ owner }) => image.topicsByName.get(deadLetterTopicOf(owner)) ?? [])
    .map(({ name, topicId }) =>
      flagDefinedRetention(topicId, Number(topicConfig(image, name).get(RETENTION_KEY))),
    );
  return [...flags, ...changes.map((change) => roleChangeRecord(change, nowMs))];
}

/** A decision replaces any role. A declaration leaves one that is decided. */
export function alterTopicRoles(
  image: MetadataImage,
  request: { readonly changes: readonly RoleChange[]; readonly isDecision: boolean },
  { nowMs }: CommandContext,
): CommandOutcome<Record<string, never>> {
  const changes = request.changes.filter(({ topicId }) => image.topicsById.has(topicId));
  const records = request.isDecision
    ? changes.map((change) => roleChangeRecord(change, nowMs))
    : declarationRecords(image, changes, nowMs);
  return { ok: true, records, response: {} };
}
