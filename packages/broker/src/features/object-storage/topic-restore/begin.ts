// Begins the restore of a topic: it chooses the backup, and has the controller create the topic.

import { goalOf, type TopicImage } from "@millrace/controller";
import {
  brokerWithout,
  isRestoring,
  type MirroredTopic,
  restoresOf,
  type TopicRestore,
} from "@millrace/controller/internal";
import { MillraceError, type RequestOf, type ResponseOf, reasonOf } from "@millrace/protocol";
import { ObjectStoreError, printable } from "@millrace/runtime";
import { parseLogConfig } from "@millrace/storage";
import { shortId } from "../../../history/stamp.js";
import { historyOf } from "../../../history/topic-history.js";
import type { Caller } from "../../../requests/caller.js";
import { blankEntry } from "../../mirrors/topics.js";
import { stepsOf } from "../../states.js";
import { type Archive, isDamage } from "../backups/archive.js";
import { type Backup, incompleteOf, isOneMoment, openBackup, sizeOf } from "../backups/backups.js";
import type { BackupContext } from "../backups/uploader.js";
import type { StorageBroker } from "../services.js";
import { entriesOf } from "./part.js";
import { restoredConfig } from "./restored-config.js";
import { internalReader } from "./stored-records.js";

type Request = RequestOf<"restoreTopic">;
type Response = ResponseOf<"restoreTopic">;

/** Clusters draw their producer ids from ranges of this size. */
const PRODUCER_RANGE = 2 ** 32;
const PRODUCER_RANGES = 2 ** 21;
const NAMED_PARTITIONS_MAX = 3;
/** A deleted topic's restore reads this many earlier backups for a topic of the same name. */
const NAMESAKE_BACKUPS_MAX = 12;

const timeText = (timeMs: number): string => new Date(timeMs).toISOString();

interface Found {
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

/** Chooses the newest backup that has the topic. */
async function choose(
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
  }
  return found;
}

/** Returns the restore of the existing topic that the request repeats. Any other use is refused. */
function repeatedBy({ controller: { image } }: StorageBroker, request: Request) {
  const { atMs, name, requestId, topic } = request;
  const topicId = image.topicsByName.get(name)?.topicId;
  if (topicId === undefined) {
    return undefined;
  }
  const restore = restoresOf(image).get(topicId);
  const isRunning = restore !== undefined && isRestoring(image, topicId);
  const timeMs = restore?.snapshot.timeMs ?? 0;
  const isSame = isRunning && restore.source.name === topic && restore.atMs === atMs;
  if (isSame || restore?.requestId === requestId) {
    return { topicId, timeMs, warnings: restore?.warnings ?? [] };
  }
  const earlier =
    name === topic && atMs === null
      ? ". If it was deleted and created again, also add --at with a time before the deletion"
      : "";
  // A command that was interrupted may be repeated after the restore has ended.
  const origin =
    restore?.state === "done" ? ` (restored from the backup of ${timeText(timeMs)})` : "";
  const message = isRunning
    ? `topic ${name} is being restored from the backup of ${timeText(timeMs)}: wait, choose another name with --as, or cancel that with millrace topics delete ${name}`
    : `topic ${name} exists${origin}, and a restore never changes it: choose another name with --as, such as ${name}-restored${earlier}`;
  throw new MillraceError("TOPIC_ALREADY_EXISTS", message);
}

function assertUpgraded({ controller }: StorageBroker): void {
  const older = brokerWithout(controller.image, "topicRestore");
  if (older !== undefined && controller.image.brokers.size > 1) {
    const message = `cannot restore a topic while broker ${older.nodeId} runs an older release: upgrade all brokers first`;
    throw new MillraceError("POLICY_VIOLATION", message);
  }
}

/** Returns the partitions of the internal topics that hold features' state. */
const internalParts = ({ controller }: StorageBroker): TopicRestore["internalParts"] =>
  stepsOf("onTopicRestore").flatMap((steps) => {
    const topic =
      "load" in steps ? controller.image.topicsByName.get(steps.internalTopic) : undefined;
    const partitions = topic?.isInternal === true ? topic.partitions : [];
    return partitions.map(({ partition, topicId }) => ({ topicId, partition }));
  });

/** Continues the original's history with a new branch, so that its positions can be checked (ADR 30). */
function originOf(
  { clusterId }: StorageBroker,
  { backup, source }: Found,
  requestId: string,
): MirroredTopic {
  const { branches, topicIds } = historyOf({ clusterId, image: backup.image }, source.topicId);
  const branch = {
    id: shortId(clusterId, requestId),
    starts: [],
    ends: [],
    kind: "forced",
  } as const;
  const history = { topicIds: [...topicIds, source.topicId], branches: [...branches, branch] };
  return { ...blankEntry, phase: "writable", history };
}

function shortfallsOf({ backup, source }: Found): string[] {
  const incomplete = incompleteOf(backup, [...entriesOf(backup, source.name).values()]);
  const named = incomplete
    .slice(0, NAMED_PARTITIONS_MAX)
    .map(
      (it) =>
        `${it.topic}-${it.partition} is incomplete, and ends before offset ${it.offset}: ${it.reason}.`,
    );
  const more = incomplete.length - named.length;
  return more > 0 ? [...named, `Further incomplete partitions: ${more}.`] : named;
}

/** @throws MillraceError `TOPIC_ALREADY_EXISTS`, `RESOURCE_NOT_FOUND`, `POLICY_VIOLATION` */
export async function beginRestore(
  context: BackupContext,
  request: Request,
  caller: Caller,
): Promise<Response> {
  const { broker } = context;
  const { controller, freshMetadata, runtime } = broker;
  if (Number.isNaN(new Date(request.atMs ?? 0).getTime())) {
    const message = `atMs must be a time in milliseconds since 1970, not ${request.atMs}`;
    throw new MillraceError("INVALID_REQUEST", message);
  }
  await freshMetadata.whenCurrent();
  assertUpgraded(broker);
  const repeated = repeatedBy(broker, request);
  if (repeated !== undefined) {
    return repeated;
  }
  const warnings: string[] = [];
  const found = await choose(context, request, warnings).catch((error: unknown) => {
    const message = `cannot read the backups: ${reasonOf(error)}`;
    throw error instanceof ObjectStoreError
      ? new MillraceError("KAFKA_STORAGE_ERROR", message, { cause: error })
      : error;
  });
  const { backup, source } = found;
  warnings.push(...shortfallsOf(found));
  if (!isOneMoment(backup)) {
    warnings.push(
      "The backup is no single moment: a transaction near its end may be restored in part, and groups may repeat work.",
    );
  }
  const { atMs, name, requestId } = request;
  const config = restoredConfig(backup, source.name, controller.image);
  const planned = {
    broker,
    caller,
    name,
    sourceName: source.name,
    config: parseLogConfig(config),
    readInternal: internalReader(backup),
  };
  for (const steps of stepsOf("onTopicRestore").filter((each) => "prepare" in each)) {
    await steps.prepare(planned).catch((error: unknown) => {
      warnings.push(
        `The ${steps.subject} of ${source.name} are not restored, in case the cluster lacks them: ${reasonOf(error)}`,
      );
    });
  }
  const topicId = await controller.submit("beginRestore", {
    restore: {
      name,
      requestId,
      atMs,
      warnings,
      source: { name: source.name, topicId: source.topicId },
      snapshot: backup.name,
      producerShift: (1 + runtime.random.below(PRODUCER_RANGES - 1)) * PRODUCER_RANGE,
      totalBytes: sizeOf([...entriesOf(backup, source.name).values()]),
      internalParts: internalParts(broker),
    },
    partitions: source.partitions.length,
    replicationFactor: source.partitions[0] === undefined ? 1 : goalOf(source.partitions[0]).length,
    config,
    origin: originOf(broker, found, requestId),
  });
  return { topicId, timeMs: backup.name.timeMs, warnings };
}
