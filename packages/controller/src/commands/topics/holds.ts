// Records the decisions about holds that partitions' leaders and groups' coordinators have made.

import type { TopicId } from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import type { MetadataRecord } from "../../image/metadata-record.js";
import {
  type EndedHold,
  endedHolds,
  expiredGroups,
  type HoldRefusal,
  holdRefusals,
} from "../../partitions/holds.js";
import type { CommandContext, CommandOutcome } from "../command.js";

/** Groups expire for lack of memory, so only the latest are remembered. */
const EXPIRED_GROUPS_MAX = 2_000;

type Done = CommandOutcome<Record<string, never>>;

const done = (records: readonly MetadataRecord[]): Done => ({ ok: true, records, response: {} });

export interface HoldEnd extends Pick<EndedHold, "cause" | "offset"> {
  readonly topicId: TopicId;
  readonly partition: number;
  /** The time at a mirror's source. Default: now. */
  readonly atMs?: number;
  readonly copiedAtMs?: number;
}

/** The offset of a partition's row only rises. */
export const endHolds = (
  image: MetadataImage,
  { ends }: { readonly ends: readonly HoldEnd[] },
  { nowMs }: CommandContext,
): Done =>
  done(
    ends.flatMap(({ atMs = Math.floor(nowMs), cause, copiedAtMs, offset, partition, topicId }) => {
      const [rows, key] = [endedHolds.of(topicId), String(partition)];
      const known = rows.get(image, key);
      const rise = offset - (known?.offset ?? 0) || (copiedAtMs ?? 0) - (known?.copiedAtMs ?? 0);
      const isNew = image.topicsById.has(topicId) && rise > 0;
      return isNew ? rows.record(key, { offset, atMs, cause, copiedAtMs }) : [];
    }),
  );

export interface RefusalChange {
  readonly topicId: TopicId;
  /** null lets the topic take records again. */
  readonly refusal: HoldRefusal | null;
}

export const alterHoldRefusals = (
  { topicsById }: MetadataImage,
  { changes }: { readonly changes: readonly RefusalChange[] },
): Done =>
  done(
    changes.map(({ refusal, topicId }) => {
      const exists = refusal !== null && topicsById.has(topicId) && topicsById.has(refusal.topicId);
      return holdRefusals.record(topicId, exists ? refusal : null);
    }),
  );

interface Expiries {
  readonly groupIds: readonly string[];
  /** The time of each at a mirror's source. Default: now. */
  readonly timesMs?: readonly number[];
}

export function noteExpiredGroups(
  image: MetadataImage,
  { groupIds, timesMs }: Expiries,
  { nowMs }: CommandContext,
): Done {
  const added = groupIds.slice(0, EXPIRED_GROUPS_MAX);
  const forgotten = [...expiredGroups.all(image)]
    .sort(([, one], [, other]) => other - one)
    .slice(EXPIRED_GROUPS_MAX - added.length);
  return done([
    ...forgotten.map(([groupId]) => expiredGroups.record(groupId, null)),
    ...added.map((groupId, at) =>
      expiredGroups.record(groupId, timesMs?.[at] ?? Math.floor(nowMs)),
    ),
  ]);
}

export const forgetExpiredGroup = (
  _image: MetadataImage,
  { groupId }: { readonly groupId: string },
): Done => done([expiredGroups.record(groupId, null)]);

/** Returns the records that delete a topic's rows. */
export const forgetHolds = (image: MetadataImage, topicId: TopicId): MetadataRecord[] => [
  ...endedHolds.of(topicId).removals(image),
  ...[...holdRefusals.all(image)]
    .filter(([refused, row]) => refused === topicId || row.topicId === topicId)
    .map(([refused]) => holdRefusals.record(refused, null)),
];
