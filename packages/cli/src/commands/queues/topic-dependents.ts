// Finds what else is affected when a queue's topic is deleted. A look-up that fails, for example for
// lack of a permission, is reported as unknown and does not prevent the deletion.

import type { Admin, GroupListing } from "@millrace/client-admin";
import { counted } from "@millrace/runtime";
import { escapeControls } from "../../terminal/text.js";

const LOOK_UP_TIMEOUT_MS = 10_000;
const LISTED_MAX = 20;

/** Each field is null if it could not be looked up. */
export interface Dependents {
  readonly delayedJobs: number | null;
  readonly schedules: readonly string[] | null;
  readonly otherGroups: readonly string[] | null;
}

/** @param name the name of the queue, its topic and its group */
export async function dependentsOf(
  admin: Admin,
  name: string,
  signal: AbortSignal,
): Promise<Dependents> {
  const options = { signal, timeoutMs: LOOK_UP_TIMEOUT_MS };
  const isOfTopic = ({ topic }: { readonly topic: string }): boolean => topic === name;
  const readsTopic = async ({ groupId, memberCount, type }: GroupListing): Promise<boolean> => {
    if (type === "share") {
      return (await admin.describeQueue(groupId, options)).some(isOfTopic);
    }
    if ((await admin.listGroupOffsets(groupId, options)).some(isOfTopic)) {
      return true;
    }
    // A running group may not have committed yet.
    if (type !== "consumer" || memberCount === 0) {
      return false;
    }
    const { members } = await admin.describeGroup(groupId, options);
    return members.some(({ partitions }) => partitions.some(isOfTopic));
  };
  const findGroups = async (): Promise<string[]> => {
    const others = (await admin.listGroups(options)).filter(({ groupId }) => groupId !== name);
    const reads = await Promise.all(others.map(readsTopic));
    return others.filter((_, index) => reads[index]).map(({ groupId }) => groupId);
  };
  const findSchedules = async (): Promise<string[]> => {
    const ids: string[] = [];
    let after: string | undefined;
    do {
      const page = await admin.schedules.page({ topic: name, after, limit: 1_000, ...options });
      ids.push(...page.schedules.map(({ id }) => id));
      after = page.next;
    } while (after !== undefined);
    return ids;
  };
  const [delayed, schedules, otherGroups] = await Promise.all([
    admin.scheduled.list({ topic: name, limit: 0, ...options }).catch(() => null),
    findSchedules().catch(() => null),
    findGroups().catch(() => null),
  ]);
  signal.throwIfAborted();
  return {
    delayedJobs: delayed === null ? null : (delayed.counts.get(name) ?? 0),
    schedules,
    otherGroups,
  };
}

function listed(names: readonly string[]): string {
  const more = names.length > LISTED_MAX ? ", and more" : "";
  return escapeControls(`${names.slice(0, LISTED_MAX).join(", ")}${more}`);
}

/** Returns what is deleted with the topic, such as "2 delayed jobs and 1 schedule (mails:digest)". */
export function describeLosses({ delayedJobs, schedules }: Dependents): string {
  const jobs = delayedJobs === null ? "any delayed jobs" : counted(delayedJobs, "delayed job");
  if (schedules === null) {
    return `${jobs} and any schedules`;
  }
  const names = schedules.length === 0 ? "" : ` (${listed(schedules)})`;
  return `${jobs} and ${counted(schedules.length, "schedule")}${names}`;
}

/** Returns a sentence about the topic's other groups, with a leading space, or "" if it has none. */
export function describeReaders({ otherGroups }: Dependents): string {
  if (otherGroups === null) {
    return " The topic's other groups could not be looked up.";
  }
  return otherGroups.length === 0
    ? ""
    : ` Other groups lose the topic too: ${listed(otherGroups)}.`;
}
