// Sums up the work of one group or queue.

import type { GroupDescription } from "@millrace/groups";
import { type GroupWork, lateRecordsIn, type PartitionWork } from "@millrace/protocol";
import { expiriesOf } from "./expiries.js";
import { standingsOf } from "./partition-waits.js";
import type { SurveyedGroup } from "./places.js";
import { queueRowsOf } from "./queue-rows.js";
import type { WorkBroker } from "./services.js";

/** A stable group has assigned all partitions, so a subscribed topic without any does not exist. */
function missingTopicsOf(
  { controller }: WorkBroker,
  { members, state, type }: GroupDescription,
): string[] {
  // In a classic group a client assigns the partitions, and may leave some out.
  const subscribed = state === "stable" && type !== "classic" ? members : [];
  const names = new Set<string | undefined>(subscribed.flatMap(({ settings }) => settings.topics));
  for (const { topicId } of subscribed.flatMap(({ target }) => target)) {
    names.delete(controller.image.topicsById.get(topicId)?.name);
  }
  return [...names].filter((name) => name !== undefined).sort();
}

const byName = (one: PartitionWork, other: PartitionWork): number =>
  one.topic === other.topic ? one.partition - other.partition : one.topic < other.topic ? -1 : 1;

export async function workOf(broker: WorkBroker, group: SurveyedGroup): Promise<GroupWork> {
  const { description } = group.facts;
  const { groupId, members, state, type } = description;
  const standings = type === "share" ? [] : standingsOf(group, broker.runtime.clock.nowMs());
  const rows =
    type === "share" ? await queueRowsOf(broker, group) : standings.map(({ row }) => row);
  const ages = rows.flatMap(({ lagMs }) => lagMs ?? []);
  return {
    groupId,
    type,
    state,
    memberCount: members.length,
    topics: [...new Set(rows.sort(byName).map(({ topic }) => topic))],
    lag: rows.reduce((sum, { lag }) => sum + lag, 0),
    deleted: rows.reduce((sum, { deleted = 0 }) => sum + deleted, 0) || undefined,
    hasHiddenTopics: group.hasHiddenTopics || undefined,
    progress: rows.reduce(
      (sum, it) => Math.min(sum + (it.committedOffset ?? 0), Number.MAX_SAFE_INTEGER),
      0,
    ),
    lagMs: ages.length === 0 ? null : ages.reduce((most, ageMs) => Math.max(most, ageMs)),
    isUncertain: standings.some(({ isUncertain }) => isUncertain),
    hasEndedHold: members.length === 0 && hasEndedHold(broker, groupId),
    missingTopics: missingTopicsOf(broker, description),
    ...expiriesOf(broker, group, rows),
    late: lateRecordsIn(rows),
    partitions: rows,
  };
}

function hasEndedHold({ extensions }: WorkBroker, groupId: string): boolean {
  try {
    return (extensions.groupHolds?.lossesOf(groupId).length ?? 0) > 0;
  } catch {
    // The group has just moved to another coordinator.
    return false;
  }
}

/** Keeps the partitions that explain the waits, and one with lost records. Of those that only lack a member, the oldest stands for all. */
export function abridged(work: GroupWork): GroupWork {
  const lacksMember = ({ queue, waits }: PartitionWork): boolean =>
    queue === null && waits.length === 1 && waits[0]?.reason === "no-worker";
  const [oldest] = work.partitions
    .filter(lacksMember)
    .sort((one, other) => (other.lagMs ?? 0) - (one.lagMs ?? 0));
  const offline = work.partitions.find(({ isOffline }) => isOffline);
  const lost = work.partitions.find(({ deleted = 0 }) => deleted > 1);
  const partitions = work.partitions
    .filter(
      (row) => [oldest, offline, lost].includes(row) || (row.waits.length > 0 && !lacksMember(row)),
    )
    .map((row) => (row.queue ? { ...row, queue: { ...row.queue, activity: null } } : row));
  return { ...work, partitions };
}
