// A queue as an object in the metadata: the topics that it subscribes to, and those that it has created
// (ADR 49). A queue without a row covers the topics in which it has a position, as it does in an
// earlier release, so such a release may ignore the table.

import {
  array,
  boolean,
  GROUP_ID_LENGTH_MAX,
  type Infer,
  map,
  optional,
  sparse,
  type TopicId,
  text,
} from "@millrace/protocol";
import type { MetadataImage } from "../../image/metadata-image.js";
import { json, storedTable } from "../../image/stored-table.js";
import { type CommandOutcome, refusal } from "../command.js";

/** Every node keeps all rows in memory. */
const QUEUES_MAX = 20_000;
/** A queue with more subscriptions gets the pattern of all topics in their place. */
const SUBSCRIPTIONS_MAX = 32;

const queueSchema = map({
  /** The names and the patterns of topics. Empty until the queue's group exists. */
  subscriptions: array(text()),
  /** Only these topics may be deleted with the queue. A later topic of the same name has another id. */
  createdTopicIds: array(text()),
  /** The queue has `keepUnfinished: false`. That ends with its group. */
  expiresUnfinished: optional(boolean, false),
  /** The group was deleted, so the jobs in the topic of its name wait for no worker. */
  isDeleted: optional(boolean, false),
  /** A worker runs expired jobs, or makes dead letters of them. That ends with its group. */
  keepsExpired: sparse<boolean | undefined>(boolean, undefined),
});

export type QueueObject = Infer<typeof queueSchema>;

/** By group id. */
export const queueObjects = storedTable({
  subject: "a queue",
  resource: "queue-objects",
  rows: json(queueSchema),
  isRestored: true,
});

/** Returns the topic of a defined queue. It belongs to the queue before any position does, as after its recreation. */
export const definedTopicOf = (image: MetadataImage, groupId: string): TopicId | undefined =>
  queueObjects.get(image, groupId)?.subscriptions.includes(groupId)
    ? image.topicsByName.get(groupId)?.topicId
    : undefined;

/** Adds to a queue's object; `isDeleted` ends its subscriptions. Deleted topics leave it, and an empty object is deleted. */
export interface QueueChange extends Partial<QueueObject> {
  readonly groupId: string;
  /** The topics that the same batch of records creates. */
  readonly newTopicIds?: readonly TopicId[];
}

/** Returns the object after the change: null if it is deleted, and undefined if it stays as it is. */
export function changedQueue(
  image: MetadataImage,
  change: QueueChange,
): QueueObject | null | undefined {
  const before = queueObjects.get(image, change.groupId) ?? null;
  const joined = (field: "createdTopicIds" | "subscriptions"): string[] => [
    ...new Set([...(before?.[field] ?? []), ...(change[field] ?? [])]),
  ];
  const all = change.isDeleted === true ? [] : joined("subscriptions");
  const subscriptions = all.length > SUBSCRIPTIONS_MAX || all.includes("*") ? ["*"] : all;
  const createdTopicIds = joined("createdTopicIds")
    .filter((id) => image.topicsById.has(id))
    .concat(change.newTopicIds ?? []);
  const expiresUnfinished =
    change.isDeleted !== true && (change.expiresUnfinished ?? before?.expiresUnfinished ?? false);
  const isRenewed =
    (change.subscriptions ?? change.createdTopicIds ?? change.newTopicIds ?? []).length > 0;
  const isDeleted = change.isDeleted ?? (!isRenewed && before?.isDeleted === true);
  const keepsExpired =
    (change.isDeleted !== true && (change.keepsExpired || before?.keepsExpired)) || undefined;
  const isEmpty =
    subscriptions.length + createdTopicIds.length === 0 && !expiresUnfinished && !keepsExpired;
  const after = isEmpty
    ? null
    : { subscriptions, createdTopicIds, expiresUnfinished, isDeleted, keepsExpired };
  return JSON.stringify(after) === JSON.stringify(before) ? undefined : after;
}

export function alterQueue(
  image: MetadataImage,
  change: QueueChange,
): CommandOutcome<Record<string, never>> {
  const { groupId } = change;
  if (groupId === "" || groupId.length > GROUP_ID_LENGTH_MAX) {
    return refusal("INVALID_REQUEST", `a group id has 1 to ${GROUP_ID_LENGTH_MAX} characters`);
  }
  const after = changedQueue(image, change);
  if (
    after &&
    !queueObjects.has(image, groupId) &&
    (queueObjects.stored(image)?.size ?? 0) >= QUEUES_MAX
  ) {
    return refusal(
      "POLICY_VIOLATION",
      `the metadata holds at most ${QUEUES_MAX} queues; delete some`,
    );
  }
  return {
    ok: true,
    records: after === undefined ? [] : [queueObjects.record(groupId, after)],
    response: {},
  };
}
