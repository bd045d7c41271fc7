// Chooses the backup for the restore of a topic, and warns if another one may be meant.

import type { TopicImage } from "@millrace/controller";
import { MillraceError, type RequestOf, reasonOf } from "@millrace/protocol";
import { printable } from "@millrace/runtime";
import { historyOf } from "../../../history/topic-history.js";
import { type Archive, isDamage } from "../archive/archive.js";
import { type Backup, openBackup } from "../backups/backups.js";
import type { BackupContext } from "../uploads/uploader.js";
import { entriesOf } from "./part.js";

type Request = RequestOf<"restoreTopic">;

/** A deleted topic's restore reads this many earlier backups for a topic of the same name. */
const NAMESAKE_BACKUPS_MAX = 12;
/** A restore compares this many earlier backups with the chosen one. */
const FULLER_BACKUPS_MAX = 12;
/** Steady retention keeps the number of records about the same, and a mistake does not. */
const FULLER_FACTOR = 2;

export const timeText = (timeMs: number): string => new Date(timeMs).toISOString();

export interface Found {
  readonly backup: Backup;
  readonly source: TopicImage;
}

/** Yields the backups that have the topic, newest first. A damaged one becomes a warning. */
async function* backupsOf(
  archive: Archive,
  { atMs, topic }: Pick<Request, "atMs" | "topic">,
  warnings: string[],
  countMax = Number.POSITIVE_INFINITY,
): AsyncGenerator<Found, undefined> {
  const names = (await archive.snapshots()).filter(({ timeMs }) => atMs === null || timeMs <= atMs);
  for (const name of names.reverse().slice(0, countMax)) {
    try {
      const backup = await openBackup(archive, name);
      const source = backup.image.topicsByName.get(topic);
      if (source !== undefined && entriesOf(backup, topic).size > 0) {
        yield { backup, source };
      }
    } catch (error) {
      if (!isDamage(error)) {
        throw error;
      }
      warnings.push(`The backup of ${timeText(name.timeMs)} is left out: ${reasonOf(error)}.`);
    }
  }
}

/** Says if an earlier topic of that name may be the one that is meant. */
async function namesakeWarnings(context: BackupContext, found: Found): Promise<string[]> {
  const { clusterId, controller } = context.broker;
  const { name: topic, topicId } = found.source;
  const isPresent = controller.image.topicsById.has(topicId);
  // A deleted topic that was itself restored has the records of its original.
  const { topicIds } = historyOf({ clusterId, image: found.backup.image }, topicId);
  const ownIds = isPresent ? [topicId] : [topicId, ...topicIds];
  const earlier = { topic, atMs: found.backup.name.timeMs - 1 };
  const countMax = isPresent ? undefined : NAMESAKE_BACKUPS_MAX;
  for await (const { backup, source } of backupsOf(
    await context.openArchive(),
    earlier,
    [],
    countMax,
  )) {
    if (!ownIds.includes(source.topicId)) {
      const at = `restore with --at ${timeText(backup.name.timeMs)}`;
      return [
        isPresent
          ? `This is a copy of the present topic ${topic}. For the deleted topic of that name, ${at}.`
          : `This is the last topic named ${topic}. For the one that was deleted before it, ${at}.`,
      ];
    }
  }
  return [];
}

const recordCountOf = ({ backup, source }: Found): number =>
  [...entriesOf(backup, source.name).values()].reduce(
    (sum, { copy }) => sum + (copy?.endOffset ?? 0) - (copy?.startOffset ?? 0),
    0,
  );

/** Names the newest earlier backup with far more records, as before a mistaken retention or trim. */
async function fullerBackupWarnings(context: BackupContext, found: Found): Promise<string[]> {
  const { name: topic, topicId } = found.source;
  const count = recordCountOf(found);
  const archive = await context.openArchive();
  const earlier = { topic, atMs: found.backup.name.timeMs - 1 };
  for await (const other of backupsOf(archive, earlier, [], FULLER_BACKUPS_MAX)) {
    const fullerCount = recordCountOf(other);
    if (other.source.topicId === topicId && fullerCount > FULLER_FACTOR * count) {
      const time = timeText(other.backup.name.timeMs);
      return [
        `Retention or a trim deleted records before this backup, which has ${count} of the topic's offsets. An earlier one has ${fullerCount}: restore with --at ${time}.`,
      ];
    }
  }
  return [];
}

/** Chooses the newest backup that has the topic. */
export async function chooseBackup(
  context: BackupContext,
  request: Request,
  warnings: string[],
): Promise<Found> {
  const { atMs, topic } = request;
  const backups = backupsOf(await context.openArchive(), request, warnings);
  const { value: found } = await backups.next();
  if (found === undefined) {
    const time = atMs === null ? "" : ` up to ${timeText(atMs)}`;
    const message = `this cluster has no backup of the topic ${printable(topic)}${time}: check the name, and the times with millrace backup list`;
    throw new MillraceError("RESOURCE_NOT_FOUND", [message, ...warnings].join(". "));
  }
  if (found.source.isInternal) {
    const message = `${topic} is an internal topic: only millrace restore brings it back, in a new cluster`;
    throw new MillraceError("INVALID_TOPIC_EXCEPTION", message);
  }
  if (atMs === null) {
    warnings.push(...(await namesakeWarnings(context, found)));
    warnings.push(...(await fullerBackupWarnings(context, found)));
  }
  return found;
}

export async function hasBackupOf(context: BackupContext, topic: string): Promise<boolean> {
  const {
    clusterId,
    controller: { image },
  } = context.broker;
  const presentId = image.topicsByName.get(topic)?.topicId;
  const same = presentId ? [presentId, ...historyOf({ clusterId, image }, presentId).topicIds] : [];
  for await (const { source } of backupsOf(
    await context.openArchive(),
    { topic, atMs: null },
    [],
  )) {
    if (!same.includes(source.topicId)) {
      return true;
    }
  }
  return false;
}
