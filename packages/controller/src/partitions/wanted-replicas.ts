// The number of replicas that each topic should have. The balancer adds the missing ones when the
// cluster has grown, or after a restore. A topic that an earlier release has created has no row, and
// keeps its replicas, because nothing tells whether a user chose their number.

import type { TopicId } from "@millrace/protocol";
import { givenSetting } from "../image/cluster-settings.js";
import type { MetadataImage, TopicImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { inForceOf } from "../image/start-up-values.js";
import { type RowFormat, type Rows, storedTables } from "../image/stored-table.js";
import { goalOf } from "./partition-state.js";
import { replicasMax } from "./placement.js";

export const REPLICATION_FACTOR = 3;
/** Stands for the cluster's default, as in a request. */
export const UNCHOSEN = -1;

const decimal: RowFormat<number> = { parse: Number, format: String };

/** An earlier release ignores the rows. */
export const wantedReplicas = storedTables({
  prefix: "wanted-replicas:",
  rows: decimal,
  subject: "a topic's number of replicas",
  isRestored: true,
});

/** By topic id. A change copies its table, so the topics are spread over several. */
const rowsOf = (topicId: TopicId): Rows<number> => wantedReplicas.of(topicId.slice(0, 1));

/** Returns the chosen number, `UNCHOSEN`, or undefined for a topic without a row. */
export const storedReplicas = (image: MetadataImage, topicId: TopicId): number | undefined =>
  rowsOf(topicId).get(image, topicId);

export const wantedReplicasRecord = (topicId: TopicId, count: number | null): MetadataRecord =>
  rowsOf(topicId).record(topicId, count);

export const forgetWantedReplicas = (image: MetadataImage, topicId: TopicId): MetadataRecord[] =>
  rowsOf(topicId).has(image, topicId) ? [wantedReplicasRecord(topicId, null)] : [];

/** Returns the row that a backup's topic gets at its restore. One without a row regains its replicas. */
export function restoredReplicas(backup: MetadataImage, topic: TopicImage): number | null {
  const count = topic.partitions[0] === undefined ? 1 : goalOf(topic.partitions[0]).length;
  return storedReplicas(backup, topic.topicId) ?? (count > 1 ? count : null);
}

/** `default.replication.factor`; without it 3 once the cluster has three hosts, and 1 before. */
export const defaultReplicas = (image: MetadataImage, configured: number): number =>
  configured !== UNCHOSEN
    ? configured
    : replicasMax(image) >= REPLICATION_FACTOR
      ? REPLICATION_FACTOR
      : 1;

/** Returns a function that gives the number up to which a topic grows; 0 if it stays as it is. */
export function growthLimits(image: MetadataImage): (topicId: TopicId) => number {
  const key = "default.replication.factor";
  const configured = givenSetting(image, key) ?? inForceOf(image)?.values[key] ?? UNCHOSEN;
  const fallback = defaultReplicas(image, Number(configured));
  return (topicId) => {
    const stored = storedReplicas(image, topicId) ?? 0;
    return stored === UNCHOSEN ? fallback : stored;
  };
}
