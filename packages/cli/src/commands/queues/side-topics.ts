// Finds the topics that a defined queue keeps beside its own: its results, its steps and its dead letters. A topic
// of that name may have another purpose, so its records, or else its settings, must show that it is the queue's.
// If the metadata says which topics the queue has created, it must be one of those too.

import type { Admin } from "@millrace/client-admin";
import { Consumer, type ConsumerRecord, deadLetterHeaders } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import {
  isMillraceError,
  JOB_RECORD_HEADER,
  resultsTopicOf,
  STEP_HEADER,
  stepsTopicOf,
} from "@millrace/protocol";
import { dependentsOf } from "./topic-dependents.js";

export interface SideTopics {
  /** The topics that only the queue has used. */
  readonly own: readonly string[];
  /** The topics with such a name that may have another purpose, or that the user may not read. */
  readonly foreign: readonly string[];
}

/** The marks that a queue leaves on one of its topics. */
interface Marks {
  isOwn(record: ConsumerRecord): boolean;
  /** The settings that the SDK gives the topic when it creates it, besides `cleanup.policy=delete`. */
  readonly settings: readonly string[];
}

interface Clients {
  readonly admin: Admin;
  readonly client: ClusterClient;
}

async function belongsToQueue(
  { admin, client }: Clients,
  topic: string,
  marks: Marks,
  signal: AbortSignal,
): Promise<boolean> {
  // A queue schedules nothing for these topics.
  const { delayedJobs, schedules } = await dependentsOf(admin, topic, signal);
  if ((delayedJobs ?? 0) > 0 || (schedules?.length ?? 0) > 0) {
    return false;
  }
  await using consumer = new Consumer({
    client,
    topics: topic,
    from: "earliest",
    isolation: "uncommitted",
    onExpired: "deliver",
    onReplay: "deliver",
  });
  let isEmpty = true;
  for await (const record of consumer.records({ until: "end", signal })) {
    if (!marks.isOwn(record)) {
      return false;
    }
    isEmpty = false;
  }
  if (!isEmpty) {
    return true;
  }
  const { config } = await admin.describeTopic(topic, { signal });
  const own = config.filter(({ source }) => source === "topic");
  const values = new Map(own.map(({ key, value }) => [key, String(value)]));
  return (
    values.get("cleanup.policy") === "delete" && marks.settings.every((key) => values.has(key))
  );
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
  {
    keepsDeadLetters,
    signal,
  }: { readonly keepsDeadLetters: boolean; readonly signal: AbortSignal },
): Promise<SideTopics> {
  const tests = new Map<string, Marks>();
  tests.set(resultsTopicOf(queue), {
    isOwn: (record) => record.header(JOB_RECORD_HEADER) !== null,
    settings: ["message.timestamp.type", "retention.ms", "retention.bytes", "segment.ms"],
  });
  tests.set(stepsTopicOf(queue), {
    isOwn: (record) => record.header(STEP_HEADER) !== null,
    settings: ["key.index", "max.message.bytes", "segment.ms"],
  });
  if (!keepsDeadLetters) {
    tests.set(`${queue}-dead`, {
      // Another group that reads the queue's topic may keep its letters here too.
      isOwn: (record) =>
        record.header(deadLetterHeaders.topic) === queue &&
        (record.header(deadLetterHeaders.group) ?? queue) === queue,
      settings: ["max.message.bytes"],
    });
  }
  const existing = new Set((await clients.admin.listTopics({ signal })).map(({ name }) => name));
  const request = { groupId: queue, catchesUp: true };
  const { client } = clients;
  const { createdTopics = [] } = (
    await client.request("any", "describeQueueSettings", request, { signal })
  ).body;
  // A queue of an earlier release has recorded nothing.
  const mayBeOwn = (topic: string): boolean =>
    createdTopics.includes(topic) || !createdTopics.includes(queue);
  const own: string[] = [];
  const foreign: string[] = [];
  for (const [topic, marks] of [...tests].filter(([name]) => existing.has(name))) {
    const isOwn =
      mayBeOwn(topic) &&
      (await belongsToQueue(clients, topic, marks, signal).catch(falseIfUnreadable));
    (isOwn ? own : foreign).push(topic);
  }
  return { own, foreign };
}

/** Returns a sentence about the topics, with a leading space, or "" if there are none. */
export const describeSideTopics = (topics: readonly string[]): string =>
  topics.length === 0
    ? ""
    : ` That includes the ${topics.length === 1 ? "topic" : "topics"} ${[topics.slice(0, -1).join(", "), topics.at(-1)].filter(Boolean).join(" and ")}.`;
