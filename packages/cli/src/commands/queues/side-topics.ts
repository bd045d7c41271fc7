// Finds the topics that may be deleted with a defined queue: those that it has created, that have their
// role in it, and that nothing else uses.

import type { Admin } from "@millrace/client-admin";
import { countCauses } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { isMillraceError, queueTopicNames, type TopicRoleName } from "@millrace/protocol";
import { dependentsOf } from "./topic-dependents.js";

export interface SideTopics {
  /** The topics that only the queue uses. */
  readonly own: readonly string[];
  /** The topics with such a name that may have another purpose, or that the user may not read. */
  readonly foreign: readonly string[];
}

interface Clients {
  readonly admin: Admin;
  readonly client: ClusterClient;
  readonly signal: AbortSignal;
}

async function isExclusive(
  { admin, client, signal }: Clients,
  queue: string,
  role: TopicRoleName,
): Promise<boolean> {
  const topic = queueTopicNames(queue)[role];
  const { role: stored } = await admin.describeTopic(topic, { signal });
  // A queue schedules nothing for these topics.
  const { delayedJobs, schedules } = await dependentsOf(admin, topic, signal);
  const isUsed = stored?.isShared || (delayedJobs ?? 0) > 0 || (schedules?.length ?? 0) > 0;
  if (stored?.role !== role || stored.owner !== queue || isUsed) {
    return false;
  }
  // Other clients write letters without a declaration.
  const { causes = [] } = role === "letters" ? await countCauses({ client, topic, signal }) : {};
  return causes.every(({ group, source }) => source === queue && (group ?? queue) === queue);
}

function falseIfUnreadable(error: unknown): false {
  if (
    isMillraceError(error) &&
    ["TOPIC_AUTHORIZATION_FAILED", "CORRUPT_RECORD"].includes(error.code)
  ) {
    return false;
  }
  throw error;
}

export async function sideTopicsOf(
  clients: Clients,
  queue: string,
  { existing, keepsDeadLetters }: { existing: ReadonlySet<string>; keepsDeadLetters: boolean },
): Promise<SideTopics> {
  const { client, signal } = clients;
  const request = { groupId: queue, catchesUp: true };
  const { createdTopics = [] } = (
    await client.request("any", "describeQueueSettings", request, { signal })
  ).body;
  const own: string[] = [];
  const foreign: string[] = [];
  for (const role of ["results", "steps", "letters"] as const) {
    const topic = queueTopicNames(queue)[role];
    if (existing.has(topic) && !(role === "letters" && keepsDeadLetters)) {
      const isOwn =
        createdTopics.includes(topic) &&
        (await isExclusive(clients, queue, role).catch(falseIfUnreadable));
      (isOwn ? own : foreign).push(topic);
    }
  }
  return { own, foreign };
}

/** Returns a sentence about the topics, with a leading space, or "" if there are none. */
export const describeSideTopics = (topics: readonly string[]): string =>
  topics.length === 0
    ? ""
    : ` That includes the ${topics.length === 1 ? "topic" : "topics"} ${[topics.slice(0, -1).join(", "), topics.at(-1)].filter(Boolean).join(" and ")}.`;
