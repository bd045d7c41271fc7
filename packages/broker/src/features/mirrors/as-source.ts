// This cluster as the source of another cluster's mirror.

import type { MetadataImage, TopicImage } from "@millrace/controller";
import {
  configuredGroups,
  endedHolds,
  expiredGroups,
  groupConfig,
  hasDefinedRetention,
  type Mirror,
  mirrorsOf,
  otherTopicsOf,
  queueObjects,
  SCHEMAS_TOPIC,
  topicConfig,
} from "@millrace/controller";
import { MillraceError, type RequestOf, type ResponseOf } from "@millrace/protocol";
import type { LeaderStandings } from "../../fitness/leader-check.js";
import { historyOf } from "../../history/topic-history.js";
import type { Access } from "../../security/access.js";
import { shownRoleOf } from "../../security/shown-role.js";
import { createdTopicsOf, keepingQueues } from "../queues/shared.js";
import { OwnDelayLog } from "../scheduling/shared.js";
import { entryOf, isOriginal } from "./phases.js";
import type { MirrorBroker } from "./services.js";
import {
  blankMirror,
  copiedConfig,
  matchingTopics,
  ownWindow,
  RETENTION_KEY,
  schemaScope,
  topicsOf,
} from "./topics.js";
import type { MirrorServices } from "./workers/worker.js";

type Description = ResponseOf<"describeMirrorSource">;

export async function describeSource(
  broker: MirrorBroker,
  { pattern, withGroups, withQueueTopics }: RequestOf<"describeMirrorSource">,
  access: Access,
): Promise<Description> {
  const standingOf = await checkLeaders(broker, pattern, withQueueTopics);
  const { image } = broker.controller;
  const schemas = image.topicsByName.get(SCHEMAS_TOPIC);
  const [schemasLog] = schemas === undefined ? [] : broker.partitions.ledOf(schemas);
  const delayed = new Map<string, number>();
  const schedulers = broker.schedulers?.all() ?? [];
  const sections = schedulers
    .flatMap((it) => it.sections)
    .filter(({ content }) => content !== "notes");
  for (const { topicId, waitingCount } of sections) {
    delayed.set(topicId, (delayed.get(topicId) ?? 0) + waitingCount);
  }
  const topics = matchingTopics(image, pattern, withQueueTopics)
    .filter(({ name }) => access.may("read", "topic", name))
    .map((topic) => ({
      ...describeTopic(broker, topic, standingOf),
      queueTopics: queueTopicsOf(image, topic.name),
      role: shownRoleOf(image, topic.topicId, access),
      delayedRecords: delayed.get(topic.topicId) ?? 0,
    }));
  const keepersOf = keepingQueues(image);
  const kept = new Set(topics.filter(({ name }) => keepersOf(name).length > 0));
  const keptRetention = Array.from(kept, ({ config, name }) => [name, config[RETENTION_KEY]]);
  return {
    clusterId: broker.clusterId,
    // A new leader's high watermark may not cover all committed schemas yet.
    schemasEndOffset:
      schemasLog === undefined ||
      schemasLog.leader?.isCaughtUp === false ||
      standingOf(schemasLog) !== "confirmed"
        ? -1
        : schemasLog.highWatermark,
    groupConfigs: withGroups ? groupConfigs(image, access) : undefined,
    queues: withGroups ? queuesOf(image, access) : undefined,
    expiredGroups: withGroups ? expiriesOf(image, access) : undefined,
    keptRetention: kept.size > 0 ? Object.fromEntries(keptRetention) : undefined,
    topics: topics.map((topic) =>
      kept.has(topic) ? { ...topic, config: { ...topic.config, [RETENTION_KEY]: "-1" } } : topic,
    ),
  };
}

function checkLeaders(
  broker: MirrorBroker,
  pattern: string,
  withQueueTopics: boolean | undefined,
): Promise<LeaderStandings> {
  const { image } = broker.controller;
  const topics = [
    ...matchingTopics(image, pattern, withQueueTopics),
    image.topicsByName.get(SCHEMAS_TOPIC),
  ];
  return broker.leaderCheck.confirm(topics.flatMap((topic) => topic?.partitions ?? []));
}

function queueTopicsOf(image: MetadataImage, queue: string): string[] | undefined {
  const others = otherTopicsOf(image, queue);
  return others.length > 0 ? others.map(({ name }) => name) : undefined;
}

const groupConfigs = (image: MetadataImage, access: Access): Description["groupConfigs"] =>
  configuredGroups(image)
    .filter((groupId) => access.shows("group", groupId))
    .map((groupId) => ({
      groupId,
      config: Object.fromEntries(groupConfig(image, groupId) ?? []),
    }));

const expiriesOf = (image: MetadataImage, access: Access): Description["expiredGroups"] =>
  [...expiredGroups.all(image)]
    .filter(([groupId]) => access.shows("group", groupId))
    .map(([groupId, atMs]) => ({ groupId, atMs }));

const queuesOf = (image: MetadataImage, access: Access): Description["queues"] =>
  [...queueObjects.all(image)]
    .filter(([groupId]) => access.shows("group", groupId))
    .map(([groupId, { expiresUnfinished, keepsExpired, subscriptions }]) => ({
      groupId,
      expiresUnfinished,
      keepsExpired,
      subscriptions: subscriptions.filter(
        (name) => /[*?]/.test(name) || access.shows("topic", name),
      ),
      createdTopics: createdTopicsOf(image, groupId).filter((name) => access.shows("topic", name)),
    }));

function describeTopic(
  broker: MirrorBroker,
  topic: TopicImage,
  standingOf: LeaderStandings,
): Omit<Description["topics"][number], "delayedRecords" | "queueTopics" | "role"> {
  const { image } = broker.controller;
  const { name, topicId } = topic;
  const entry = entryOf(image, topicId);
  const { aborted, cuts, generation, lineage, phase, sourceTopicId } = entry;
  const mirror = mirrorsOf(image).get(entry.mirror);
  // A partial copy cannot be the source of its original, which would lose its older records.
  const isPromoted =
    phase === "writable" && cuts.length > 0 && mirror?.state === "promoted" && mirror.last === null;
  const ended = Array.from(endedHolds.of(topicId).all(image), ([key, { atMs, cause, offset }]) => ({
    partition: Number(key),
    offset,
    atMs,
    cause,
  }));
  return {
    name,
    topicId,
    lineage,
    generation,
    history: historyOf({ clusterId: broker.clusterId, image }, topicId),
    partitionCount: topic.partitions.length,
    config: { ...copiedConfig(broker, name), ...ownWindow(broker, name) },
    inheritsRetention: !topicConfig(image, name).has(RETENTION_KEY),
    hasDefinedRetention: hasDefinedRetention(image, topic) || undefined,
    endedHolds: ended.length > 0 ? ended : undefined,
    isMirror: !isOriginal(entry),
    blockedBy: phase === "blocked" ? (mirror?.remoteClusterId ?? null) : null,
    promotion: isPromoted
      ? {
          mirror: mirror.name,
          pattern: mirror.pattern,
          sourceTopicId,
          cuts,
          aborted,
          handOver: entry.handOver,
          schemas: schemaScope(mirror),
        }
      : null,
    partitions: broker.partitions
      .ledOf(topic)
      .filter((partition) => standingOf(partition) !== "replaced")
      .map((partition) => ({
        partition: partition.partition,
        leaderEpoch: partition.leaderEpoch,
        startOffset: partition.logStartOffset,
        endOffset: partition.highWatermark,
        isSettled:
          standingOf(partition) === "confirmed" &&
          partition.isSettled &&
          partition.log.producers.transactions.open.size === 0,
      })),
  };
}

/** The block is stored as a mirror in the state "blocked", so that it is listed and can be deleted. */
export async function blockSource(
  services: MirrorServices,
  { clusterId, handOver, name, pattern, revision, topicIds }: RequestOf<"blockMirrorSource">,
): Promise<void> {
  const { broker, own } = services;
  await broker.freshMetadata.whenCurrent();
  const { image } = broker.controller;
  const existing = mirrorsOf(image).get(name);
  const isOwn = existing?.state === "blocked" && existing.remoteClusterId === clusterId;
  if (isOwn && existing.remoteRevision > revision) {
    return;
  }
  if (handOver.length > 0 || topicIds.length === 0) {
    if (isOwn && handOver.length > 0) {
      await new OwnDelayLog(services, topicIds).handOver(handOver);
    } else if (isOwn) {
      await removeMirror(services, existing);
    }
    return;
  }
  if (existing !== undefined && !isOwn && existing.state !== "promoted") {
    throw new MillraceError("POLICY_VIOLATION", `the source has a mirror ${name} of its own`);
  }
  const topics = topicIds.map((topicId) => {
    const entry = entryOf(image, topicId);
    const isFree =
      entry.phase === "writable" || (entry.phase === "blocked" && entry.mirror === name);
    if (image.topicsById.get(topicId)?.isInternal !== false || !isFree) {
      throw new MillraceError("POLICY_VIOLATION", `topic ${topicId} cannot be blocked`);
    }
    return { topicId, entry: { ...entry, mirror: name, phase: "blocked" } as const };
  });
  const remote = { remoteClusterId: clusterId, remoteRevision: revision };
  const stored = { name, pattern, revision: existing?.revision ?? -1, state: "blocked" } as const;
  await own.store({ ...blankMirror, ...stored, ...remote }, { topics });
}

/** Deletes a mirror that copies nothing, and makes its topics ordinary ones. */
export async function removeMirror(
  { broker, own }: Pick<MirrorServices, "broker" | "own">,
  mirror: Mirror,
): Promise<void> {
  const topics = topicsOf(broker.controller.image, mirror).map(({ entry, topic }) => ({
    topicId: topic.topicId,
    entry: { ...entry, mirror: "", phase: "writable" } as const,
  }));
  await own.store(mirror, { mirror: null, topics });
}
