// The topics of a mirror, and the settings that travel with them.

import {
  DEDUPLICATION_KEY,
  isHidden,
  type MetadataImage,
  type Mirror,
  type MirroredTopic,
  mirroredTopics,
  mirrorsOf,
  otherTopicsOf,
  type TopicImage,
  topicConfig,
} from "@millrace/controller";
import { matchesTopicPattern } from "@millrace/groups";
import { topicConfigValues } from "../../partitions/topic-config-values.js";
import type { SwitchedTopic } from "../feature-state.js";
import { isInactive } from "./phases.js";
import { fault } from "./problems.js";
import type { MirrorBroker } from "./services.js";

export const RETENTION_KEY = "retention.ms";
export const TIERING_KEY = "remote.storage.enable";
export const tieringKeys: readonly string[] = [
  TIERING_KEY,
  "local.retention.bytes",
  "local.retention.ms",
];

/** The settings that describe the records. Replication and flushing are each cluster's own. */
export const copiedKeys: readonly string[] = [
  "cleanup.policy",
  "confluent.key.schema.validation",
  "confluent.value.schema.validation",
  "delete.retention.ms",
  "key.index",
  "max.compaction.lag.ms",
  "max.decompressed.message.bytes",
  "max.message.bytes",
  "message.timestamp.after.max.ms",
  "message.timestamp.before.max.ms",
  "message.timestamp.type",
  "min.cleanable.dirty.ratio",
  "min.compaction.lag.ms",
  "retention.bytes",
  "retention.ms",
  "segment.bytes",
  "segment.ms",
  ...tieringKeys,
];

/** Returns the effective values of the copied settings; for a missing topic, the defaults. */
export const copiedConfig = (broker: MirrorBroker, topic: string): Record<string, string> =>
  Object.fromEntries(
    topicConfigValues(broker, topic)
      .filter(({ key }) => copiedKeys.includes(key))
      .map(({ key, value }) => [key, value]),
  );

/** Returns the topic's window if it has its own. The entry shows that the topic has record ids. */
export function ownWindow({ controller }: MirrorBroker, topic: string): Record<string, string> {
  const value = topicConfig(controller.image, topic).get(DEDUPLICATION_KEY);
  return value === undefined ? {} : { [DEDUPLICATION_KEY]: value };
}

export const isPattern = (pattern: string): boolean => /[*?]/.test(pattern);

/** A pattern covers names with two leading underscores only if it begins with them. */
export const covers = (pattern: string, topic: string): boolean =>
  matchesTopicPattern(pattern, topic) && (!topic.startsWith("__") || pattern.startsWith("__"));

/** @param withQueueTopics whether the other topics of a matching queue count too */
export function matchingTopics(
  image: MetadataImage,
  pattern: string,
  withQueueTopics = false,
): TopicImage[] {
  const own = [...image.topicsById.values()].filter(
    ({ isInternal, name }) => !isInternal && covers(pattern, name),
  );
  const others = withQueueTopics ? own.flatMap(({ name }) => otherTopicsOf(image, name)) : [];
  return [...new Set([...own, ...others])].filter(({ topicId }) => !isHidden(image, topicId));
}

/** Whether a mirror takes a queue's other topic along. One that exists here, or has a mirror of its own, stays as it is. */
export function takesAlong(image: MetadataImage, mirror: string, topic: string): boolean {
  const existing = image.topicsByName.get(topic);
  return existing === undefined
    ? ![...mirrorsOf(image).values()].some(
        (it) =>
          it.name !== mirror && !it.isOutbound && !isInactive(it) && covers(it.pattern, topic),
      )
    : mirroredTopics(image).get(existing.topicId)?.mirror === mirror;
}

export type OwnTopic = SwitchedTopic;

/** Returns a mirror's existing topics that are in one of the phases; without phases, all. */
export function topicsOf(
  image: MetadataImage,
  { name }: Pick<Mirror, "name">,
  ...phases: MirroredTopic["phase"][]
): OwnTopic[] {
  return [...mirroredTopics(image)].flatMap(([topicId, entry]) => {
    const topic = image.topicsById.get(topicId);
    const isWanted = entry.mirror === name && (phases.length === 0 || phases.includes(entry.phase));
    return topic !== undefined && isWanted ? [{ topic, entry }] : [];
  });
}

/** Returns the topic for a reversal's lost records, while it receives them. */
export function receivingTopic(
  image: MetadataImage,
  { lostTopic }: MirroredTopic,
): OwnTopic | undefined {
  const topic = lostTopic === null ? undefined : image.topicsByName.get(lostTopic);
  const entry = topic && mirroredTopics(image).get(topic.topicId);
  return topic !== undefined && entry?.phase === "receiving" ? { topic, entry } : undefined;
}

export type SchemaScope = "used" | "all" | "none";

export const schemaScope = ({ copiesAllSchemas, copiesSchemas }: Mirror): SchemaScope =>
  copiesSchemas ? (copiesAllSchemas ? "all" : "used") : "none";

export const withSchemaScope = (mirror: Mirror, scope: SchemaScope | undefined): Mirror =>
  scope === undefined
    ? mirror
    : { ...mirror, copiesSchemas: scope !== "none", copiesAllSchemas: scope === "all" };

export const isReversing = (image: MetadataImage, mirror: Mirror): boolean =>
  topicsOf(image, mirror, "saving", "cutting").length > 0;

export const partitionName = ({ partition, topic }: { topic: string; partition: number }): string =>
  `${topic}-${partition}`;

/** The fields of a mirror before anything is known. */
export const blankMirror: Mirror = {
  name: "",
  revision: -1,
  state: "running",
  pattern: "",
  address: "",
  isOutbound: false,
  remoteClusterId: "",
  remoteRevision: -1,
  credentials: null,
  sealedSecrets: null,
  bytesPerSecond: 0,
  last: null,
  isOnce: false,
  copiesGroups: true,
  copiesSchemas: true,
  copiesAllSchemas: true,
  isSourceBlocked: false,
  failure: null,
  notes: [],
  delayedRecords: 0,
  cutStep: "none",
  cutTimeMs: null,
  committing: [],
};

/** @throws MillraceError if the topic's records came from that cluster */
export function checkNoLoop(broker: MirrorBroker, topic: TopicImage, clusterId: string): void {
  const entry = mirroredTopics(broker.controller.image).get(topic.topicId);
  if (entry?.phase === "copying" && entry.lineage.includes(clusterId)) {
    throw fault("conflict", `topic ${topic.name} is a mirror of the target: that is a loop`);
  }
}
