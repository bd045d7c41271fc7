// Finds what a chosen limit will delete soon although a group still needs it: unfinished jobs, unread
// tombstones, and the offsets of an idle group. Each is reported once half of its time has passed.

import { type GroupWork, type PartitionWork, STUCK_AFTER_MS } from "@millrace/protocol";
import { isCompacted } from "@millrace/storage";
import { expiresByAge } from "../../coordinators/offset-retention.js";
import { QueueSettings } from "../queues/shared.js";
import type { SurveyedGroup } from "./places.js";
import type { WorkBroker } from "./services.js";

type Expiries = Pick<GroupWork, "expiringTombstones" | "expiringTopics" | "offsetExpiry">;

/** @param limitOf returns a topic's limit in milliseconds; 0 or less for none */
function pastHalf(rows: readonly PartitionWork[], limitOf: (topic: string) => number): string[] {
  const ages = new Map<string, number>();
  for (const { lagMs, topic } of rows) {
    if (lagMs !== null && lagMs >= STUCK_AFTER_MS) {
      ages.set(topic, Math.max(lagMs, ages.get(topic) ?? 0));
    }
  }
  return [...ages].flatMap(([topic, ageMs]) => {
    const limitMs = limitOf(topic);
    return limitMs > 0 && ageMs > limitMs / 2 ? topic : [];
  });
}

export function expiriesOf(
  broker: WorkBroker,
  { facts: { description }, places }: SurveyedGroup,
  rows: readonly PartitionWork[],
): Expiries {
  const { config, holdRules: rules, partitions, runtime } = broker;
  const { groupId, members, type } = description;
  if (type === "share") {
    const { keepUnfinished } = new QueueSettings(groupId, broker).values;
    const isKept = (topic: string): boolean | undefined =>
      rules?.queuesOf(topic).includes(groupId) ||
      (keepUnfinished !== false && rules?.keeps(topic, "retention.ms").groups);
    const limitOf = (topic: string): number =>
      isKept(topic) ? 0 : partitions.config(topic).retentionMs;
    return { expiringTopics: pastHalf(rows, limitOf), expiringTombstones: [], offsetExpiry: null };
  }
  // A group at the first offset has read no value that a tombstone could delete.
  const begun = rows.filter(({ committedOffset }) => (committedOffset ?? 0) > 0);
  const expiringTombstones = pastHalf(begun, (topic) => {
    const own = rules?.keeps(topic, "delete.retention.ms").groups
      ? undefined
      : partitions.config(topic);
    return own && isCompacted(own) ? own.deleteRetentionMs : 0;
  });
  const committedAtMs = places.reduce(
    (last, it) => Math.max(last, it.commit?.committedAtMs ?? 0),
    0,
  );
  const idleMs =
    members.length === 0 && committedAtMs > 0 ? runtime.clock.nowMs() - committedAtMs : 0;
  const { offsetsRetentionMs } = config.groups;
  const isByAge = idleMs > 0 && expiresByAge(broker);
  // By default, an offset without records behind it does not expire.
  const isNear = idleMs > offsetsRetentionMs / 2 && (isByAge || rows.some(({ lag }) => lag > 0));
  const inMs = Math.max(0, Math.round(offsetsRetentionMs - idleMs));
  return {
    expiringTopics: [],
    expiringTombstones,
    offsetExpiry: isNear ? { inMs, isByAge } : null,
  };
}
