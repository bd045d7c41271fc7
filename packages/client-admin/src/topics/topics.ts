// Creating, deleting, listing, describing and extending topics: what is asked and how the responses
// read.

import type {
  NodeId,
  Offset,
  PartitionHold,
  ProducerEpoch,
  ProducerId,
  RequestOf,
  ResponseOf,
  TimestampMs,
  TopicId,
} from "@millrace/protocol";
import {
  gates,
  MillraceError,
  reasonOf,
  type TopicRole,
  topicNameProblem,
} from "@millrace/protocol";
import { printable, settlesWithin } from "@millrace/runtime";
import {
  type AdminContext,
  type Attempt,
  askAny,
  type CallOptions,
  currentTopic,
  type StepOptions,
  startStep,
} from "../calls/call.js";
import { callForEach, type Outcome, outcomeOf, unanswered } from "../calls/item-outcomes.js";
import { type ConfigValue, logWarnings } from "./configs.js";
import { existingTopic } from "./existing-topic.js";

export type { ConfigValue };

/** The settings of a new topic; omitted ones get the broker's defaults. */
export interface TopicSettings {
  /** Default: the broker's `num.partitions`. */
  readonly partitions?: number | undefined;
  /** Default: the broker's `default.replication.factor`. */
  readonly replicationFactor?: number | undefined;
  /** Kafka's dotted keys: `{ "retention.ms": 604_800_000 }`. */
  readonly config?: Readonly<Record<string, ConfigValue>> | undefined;
}

/** A topic to create. */
export interface NewTopic extends TopicSettings {
  readonly name: string;
}

export interface CreateTopicsOptions extends CallOptions {
  /**
   * A topic of that name is fine, and stays as it is: `partitions`, `replicationFactor` and
   * `config` are for a new one. The result then has `created: false`, and how many partitions the
   * topic has. The client logs a warning if the topic differs.
   */
  readonly ifNotExists?: boolean | undefined;
  /** Checks everything and creates nothing. */
  readonly validateOnly?: boolean | undefined;
}

/** A topic as it was created, the broker's defaults filled in. */
export interface CreatedTopic {
  readonly name: string;
  /** null with `validateOnly`. */
  readonly topicId: TopicId | null;
  readonly partitions: number;
  readonly replicationFactor: number;
  /** False when it was there already, and with `validateOnly`. */
  readonly created: boolean;
}

/** A topic that is gone. */
export interface DeletedTopic {
  readonly name: string;
  readonly topicId: TopicId | null;
}

/** A topic in a list: sizes, without partitions and configuration. */
export interface TopicListing {
  readonly name: string;
  readonly topicId: TopicId;
  readonly partitions: number;
  readonly replicationFactor: number;
  readonly isInternal: boolean;
}

/** A configuration key of a topic, with the value in force. */
export interface TopicConfigEntry {
  readonly key: string;
  readonly value: string;
  /** "topic", "broker" or "default". */
  readonly source: string;
}

/**
 * The oldest transaction that has not ended in the partition. Readers of committed records stand in
 * front of it.
 */
export interface OpenTransaction {
  readonly producerId: ProducerId;
  readonly producerEpoch: ProducerEpoch;
  readonly firstOffset: Offset;
  /** When its first record was written. */
  readonly sinceMs: TimestampMs;
}

/** A partition: who leads it, who has copies, and which of those keep up. */
export interface PartitionDescription {
  readonly partition: number;
  /** -1: none now. */
  readonly leaderId: NodeId;
  readonly leaderEpoch: number;
  readonly replicas: readonly NodeId[];
  readonly isr: readonly NodeId[];
  /** This and the figures below are the leader's; -1 where it did not answer. */
  readonly logStartOffset: Offset;
  readonly highWatermark: Offset;
  readonly logEndOffset: Offset;
  /** Everything below is fsynced on the leader. */
  readonly flushedOffset: Offset;
  readonly sizeBytes: number;
  readonly segmentCount: number;
  /** "online", or why not: "quarantined", "offline", "unreachable" (its leader does not answer). */
  readonly state: string;
  /**
   * Out-of-sync replicas that have every committed record. One of them leads when no in-sync
   * replica can.
   */
  readonly eligibleLeaderReplicas: readonly NodeId[];
  /** Replicas that a reassignment is adding. */
  readonly addingReplicas: readonly NodeId[];
  /** Replicas that go when those are in sync. */
  readonly removingReplicas: readonly NodeId[];
  /** null: none, or its leader did not answer. */
  readonly openTransaction: OpenTransaction | null;
  /**
   * The reason that a tiered partition keeps its oldest segment: "retention" (`local.retention.*` equal
   * `retention.*`), "segment-roll", "replication", "transaction", "upload" or "local-retention".
   * null: it has no records on disk, is not tiered, or its leader did not answer.
   */
  readonly evictionWaitsFor?: string | null;
  /** The position that keeps expired records. Absent if none does, or if its leader did not answer. */
  readonly hold?: PartitionHold | undefined;
}

/** A topic with its configuration and partitions. */
export interface TopicDescription {
  readonly name: string;
  readonly topicId: TopicId;
  readonly isInternal: boolean;
  readonly replicationFactor: number;
  readonly config: readonly TopicConfigEntry[];
  readonly partitions: readonly PartitionDescription[];
  /** The topic's role and its owner. Absent until a queue, a reader or an operator has said so. */
  readonly role?: TopicRole | undefined;
  /** The reason why a mirror keeps clients from writing, with the remedy; absent if they can. */
  readonly readOnlyReason?: string | undefined;
  /** The topic's size in the object store, and the time of its last complete backup. */
  readonly backup?: { readonly sizeBytes: number; readonly timeMs: number } | undefined;
}

export async function createTopics(
  context: AdminContext,
  topics: readonly NewTopic[],
  options: CreateTopicsOptions,
): Promise<ReadonlyMap<NewTopic, Outcome<CreatedTopic>>> {
  for (const { name } of topics) {
    checkTopicName(name);
  }
  const outcomes = await callForEach<NewTopic, CreatedTopic>(context, {
    items: topics,
    options,
    send: (items, attempt) => sendCreateTopics(context, items, { ...options, attempt }),
  });
  context.client.metadata.invalidate("topics were created");
  if (options.ifNotExists !== true) {
    return outcomes;
  }
  const settled = new Map<NewTopic, Outcome<CreatedTopic>>();
  for (const [topic, outcome] of outcomes) {
    const exists = !outcome.ok && outcome.error.code === "TOPIC_ALREADY_EXISTS";
    const found = exists ? await existingTopic(context, topic, options) : undefined;
    settled.set(topic, found ? { ok: true, value: { ...found, created: false } } : outcome);
  }
  return settled;
}

async function sendCreateTopics(
  context: AdminContext,
  topics: readonly NewTopic[],
  options: CreateTopicsOptions & { readonly attempt: Attempt },
): Promise<ReadonlyMap<NewTopic, Outcome<CreatedTopic>>> {
  const { attempt, validateOnly = false } = options;
  const body: RequestOf<"createTopics"> = {
    topics: topics.map(({ name, partitions = -1, replicationFactor = -1, config = {} }) => ({
      name,
      partitions,
      replicationFactor,
      config: Object.fromEntries(
        Object.entries(config).map(([key, value]) => [key, String(value)]),
      ),
    })),
    validateOnly,
    timeoutMs: Math.ceil(attempt.timeoutMs),
  };
  const answer = await context.client.request("controller", "createTopics", body, attempt);
  logWarnings(context, answer.body.topics);
  const byName = new Map(answer.body.topics.map((topic) => [topic.name, topic]));
  return new Map(
    topics.map((topic) => {
      const item = byName.get(topic.name);
      const outcome: Outcome<CreatedTopic> =
        item === undefined
          ? unanswered(`topic ${topic.name}`)
          : outcomeOf(item, { topic: topic.name }, () => ({
              name: item.name,
              topicId: item.topicId,
              partitions: item.partitions,
              replicationFactor: item.replicationFactor,
              created: !validateOnly,
            }));
      const final = withoutRetry(outcome);
      return [topic, attempt.isRepeated ? admittingDoubt(final) : final];
    }),
  );
}

/**
 * A topic whose logs the broker's disk refused is created all the same: asked again, it would exist
 * already.
 */
function withoutRetry(outcome: Outcome<CreatedTopic>): Outcome<CreatedTopic> {
  if (outcome.ok || outcome.error.code !== "KAFKA_STORAGE_ERROR") {
    return outcome;
  }
  const { code, details } = outcome.error;
  const error = new MillraceError(code, reasonOf(outcome.error), { details, retriable: false });
  return { ok: false, error };
}

/** After a broken connection "exists already" may mean "you created it a moment ago". */
function admittingDoubt(outcome: Outcome<CreatedTopic>): Outcome<CreatedTopic> {
  if (outcome.ok || outcome.error.code !== "TOPIC_ALREADY_EXISTS") {
    return outcome;
  }
  const message =
    "it exists already; this call was repeated after its response was lost, and may have created it";
  return {
    ok: false,
    error: new MillraceError("TOPIC_ALREADY_EXISTS", message, {
      cause: outcome.error,
      details: { ...outcome.error.details, mayBeOwn: true },
    }),
  };
}

export async function deleteTopics(
  context: AdminContext,
  names: readonly string[],
  options: CallOptions,
): Promise<ReadonlyMap<string, Outcome<DeletedTopic>>> {
  // A full disk fails an attempt that has deleted the topic, and not yet its files.
  const found = new Set<string | null>();
  const outcomes = await callForEach<string, DeletedTopic>(context, {
    items: names,
    options,
    send: async (items, attempt) => {
      const timeoutMs = Math.ceil(attempt.timeoutMs);
      const body = { topics: items, topicIds: [], timeoutMs };
      const answer = await context.client.request("controller", "deleteTopics", body, attempt);
      const value = (name: string, topicId: TopicId | null): DeletedTopic => ({ name, topicId });
      const answered = topicOutcomes(items, answer.body.topics, value);
      for (const { name } of answer.body.topics.filter(({ topicId }) => topicId !== null)) {
        found.add(name);
      }
      return goneIsDeleted(answered, (name) => attempt.isRepeated || found.has(name));
    },
  });
  await refreshMetadata(context, names, options);
  return outcomes;
}

/** A missing topic counts as deleted if an earlier attempt may have deleted it. */
function goneIsDeleted(
  answered: ReadonlyMap<string, Outcome<DeletedTopic>>,
  wasAttempted: (name: string) => boolean,
): ReadonlyMap<string, Outcome<DeletedTopic>> {
  const outcomes = new Map(answered);
  for (const [name, outcome] of answered) {
    if (!outcome.ok && outcome.error.code === "UNKNOWN_TOPIC_OR_PARTITION" && wasAttempted(name)) {
      outcomes.set(name, { ok: true, value: { name, topicId: null } });
    }
  }
  return outcomes;
}

export async function createPartitions(
  context: AdminContext,
  request: {
    readonly name: string;
    readonly totalCount: number;
    readonly validateOnly: boolean;
    readonly keepsOrder: boolean;
  },
  options: CallOptions,
): Promise<ReadonlyMap<string, Outcome<{ readonly name: string }>>> {
  const { keepsOrder, name, totalCount, validateOnly } = request;
  const outcomes = await callForEach<string, { readonly name: string }>(context, {
    items: [name],
    options,
    send: async (items, attempt) => {
      const isCompacted =
        keepsOrder && (await currentTopic(context, name, attempt)).deleteRetentionMs !== undefined;
      const gated = { ...attempt, gate: isCompacted ? gates.compactedGrowth : undefined };
      const timeoutMs = Math.ceil(attempt.timeoutMs);
      const topics = [{ name, totalCount }];
      const body = { topics, validateOnly, timeoutMs, ...(keepsOrder && { keepsOrder }) };
      const answer = await context.client.request("controller", "createPartitions", body, gated);
      for (const { message } of answer.body.warnings ?? []) {
        context.client.runtime.logger.warn({ topic: name }, message);
      }
      return topicOutcomes(items, answer.body.topics, (topic) => ({ name: topic }));
    },
  });
  await refreshMetadata(context, [name], options);
  return outcomes;
}

/** So that producers and consumers of the same client see the change at once. */
async function refreshMetadata(
  context: AdminContext,
  names: readonly string[],
  options: StepOptions,
): Promise<void> {
  const { metadata, runtime } = context.client;
  const remainingMs = startStep(context, options);
  metadata.invalidate("topics changed");
  try {
    await settlesWithin(metadata.refresh(names, options), runtime.clock, remainingMs());
  } catch {
    // The change itself is done; the next caller that needs the topics requests them again.
  }
}

function topicOutcomes<Value>(
  names: readonly string[],
  answers: ResponseOf<"deleteTopics">["topics"],
  value: (name: string, topicId: TopicId | null) => Value,
): ReadonlyMap<string, Outcome<Value>> {
  const byName = new Map(answers.map((answer) => [answer.name, answer]));
  return new Map(
    names.map((name) => {
      const item = byName.get(name);
      const outcome: Outcome<Value> =
        item === undefined
          ? unanswered(`topic ${name}`)
          : outcomeOf(item, { topic: name }, () => value(name, item.topicId));
      return [name, outcome];
    }),
  );
}

export async function listTopics(
  context: AdminContext,
  options: CallOptions & { readonly includeInternal?: boolean | undefined },
): Promise<readonly TopicListing[]> {
  const { topics } = await askAny(context, "metadata", { topics: null, topicIds: [] }, options);
  const listings: TopicListing[] = [];
  for (const { name, topicId, partitions, isInternal } of topics) {
    if (name !== null && topicId !== null && (!isInternal || options.includeInternal === true)) {
      const replicationFactor = partitions[0]?.replicas.length ?? 0;
      listings.push({
        name,
        topicId,
        partitions: partitions.length,
        replicationFactor,
        isInternal,
      });
    }
  }
  return listings.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** @throws MillraceError `INVALID_TOPIC_EXCEPTION` */
function checkTopicName(name: string): void {
  const problem = topicNameProblem(name);
  if (problem !== undefined) {
    throw new MillraceError(
      "INVALID_TOPIC_EXCEPTION",
      `the topic name "${printable(name)}" ${problem}`,
      { details: { topic: name } },
    );
  }
}
