// Restores of single topics in the metadata, as JSON entries of the cluster's configuration: one
// for each restore, and one for each of its parts that has reported. A part is the work of one
// partition's leader. Clients do not see the topic until all parts are done.

import {
  array,
  boolean,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  optional,
  type TopicId,
} from "@millrace/protocol";
import { configResourceKey, type MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { anyText, parseEntry } from "../security/stored-entry.js";

const RESTORES = "restores";
const RESTORES_KEY = configResourceKey("cluster", RESTORES);
const PARTS_PREFIX = "restore:";

const restoreSchema = map({
  /** The name of the new topic. */
  name: anyText,
  /** The client's id of the request, by which a repetition is recognized. */
  requestId: anyText,
  /** The time that the client asked for. */
  atMs: nullable(integer()),
  /** The warnings of the response, for a client that repeats its request. */
  warnings: array(anyText),
  /** The topic in the backup. */
  source: map({ name: anyText, topicId: anyText }),
  snapshot: map({ key: anyText, cluster: anyText, number: integer(0), timeMs: integer(0) }),
  /** The distance between the producer ids in the backup and those in the new topic. */
  producerShift: integer(0),
  totalBytes: integer(0),
  /** The partitions of internal topics that get state of the topic. Each is a part, too. */
  internalParts: array(map({ topicId: anyText, partition: integer(0) })),
  /** The number of parts that are not done. */
  openParts: integer(0),
  state: oneOf("running", "done", "failed"),
  /** Why it failed. */
  problem: nullable(anyText),
});
export type TopicRestore = Infer<typeof restoreSchema>;

const partSchema = map({
  doneBytes: integer(0),
  isDone: boolean,
  /** Why the last attempt failed. The leader tries again. */
  problem: nullable(anyText),
  /** For a partition of the topic: the first offset that may differ from the original's. */
  forkOffset: optional(nullable(integer(0)), null),
});
export type RestorePart = Infer<typeof partSchema>;

export interface PartName {
  readonly topicId: TopicId;
  readonly partition: number;
}

const none: ReadonlyMap<TopicId, TopicRestore> = new Map();
const parsed = new WeakMap<object, ReadonlyMap<TopicId, TopicRestore>>();

/** Returns the restores by the new topic's id. It parses once per change: producers consult it. */
export function restoresOf(image: MetadataImage): ReadonlyMap<TopicId, TopicRestore> {
  const stored = image.configs.get(RESTORES_KEY);
  if (stored === undefined) {
    return none;
  }
  let restores = parsed.get(stored);
  if (restores === undefined) {
    restores = new Map(
      Array.from(stored, ([id, text]) => [id, parseEntry(restoreSchema, text, "a restore")]),
    );
    parsed.set(stored, restores);
  }
  return restores;
}

export const isRestoring = (image: MetadataImage, topicId: TopicId | undefined): boolean =>
  topicId !== undefined &&
  restoresOf(image).get(topicId)?.state === "running" &&
  image.topicsById.has(topicId);

/** Returns the restores that are under way, each with its new topic's id. */
export const runningRestores = (image: MetadataImage): [TopicId, TopicRestore][] =>
  [...restoresOf(image)].filter(([topicId]) => isRestoring(image, topicId));

const partsOf = (image: MetadataImage, restoreId: TopicId) =>
  image.configs.get(configResourceKey("cluster", PARTS_PREFIX + restoreId));

const partKey = ({ partition, topicId }: PartName): string => `${topicId}/${partition}`;
const parsePart = (text: string): RestorePart => parseEntry(partSchema, text, "a restore's part");

export function restorePartOf(
  image: MetadataImage,
  restoreId: TopicId,
  name: PartName,
): RestorePart | undefined {
  const stored = partsOf(image, restoreId)?.get(partKey(name));
  return stored === undefined ? undefined : parsePart(stored);
}

export const restorePartsOf = (image: MetadataImage, restoreId: TopicId): RestorePart[] =>
  Array.from(partsOf(image, restoreId)?.values() ?? [], parsePart);

const entryRecord = (resourceName: string, key: string, entry: object | null): MetadataRecord => ({
  kind: "config",
  body: { resourceType: "cluster", resourceName, key, value: entry && JSON.stringify(entry) },
});

export const restoreRecord = (restoreId: TopicId, restore: TopicRestore | null): MetadataRecord =>
  entryRecord(RESTORES, restoreId, restore);

export const restorePartRecord = (restoreId: TopicId, name: PartName, part: RestorePart) =>
  entryRecord(PARTS_PREFIX + restoreId, partKey(name), part);

/** Returns the records that remove the entries of a restore's parts. */
export const partRemovals = (image: MetadataImage, restoreId: TopicId): MetadataRecord[] =>
  Array.from(partsOf(image, restoreId)?.keys() ?? [], (key) =>
    entryRecord(PARTS_PREFIX + restoreId, key, null),
  );

/** Returns the new topic's id if the record changes a restore itself. */
export const restoredTopicOf = ({ kind, body }: MetadataRecord): TopicId | undefined =>
  kind === "config" && body.resourceType === "cluster" && body.resourceName === RESTORES
    ? body.key
    : undefined;

export const isRestoreRecord = ({ kind, body }: MetadataRecord): boolean =>
  kind === "config" &&
  body.resourceType === "cluster" &&
  (body.resourceName === RESTORES || body.resourceName.startsWith(PARTS_PREFIX));
