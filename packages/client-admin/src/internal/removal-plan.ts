// Plans every action that removes records: how many, from which topics, and which groups have not
// read them. The command line and the dashboard show this plan before they act.

import {
  AbortSource,
  type ClusterClient,
  linkSignals,
  throwIfAborted,
} from "@millrace/client-core";
import { LISTED_SCHEDULED_MAX, reasonOf } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { counted } from "@millrace/runtime";
import { Admin } from "../admin.js";
import type { ConfigChange, ConfigResource } from "../topics/configs.js";
import {
  planAbort,
  planClear,
  planElection,
  planGroupDeletion,
  planPromotion,
  planReplicas,
  REVERSAL_PLAN,
} from "./removal-effects.js";
import { type GroupPosition, planRelease } from "./removal-holds.js";
import {
  describeLosses,
  lossOf,
  type Planner,
  type RemovalPlan,
  visibleTopics,
} from "./removal-losses.js";
import { planSettings } from "./removal-settings.js";

type Partitions = readonly number[] | undefined;

export type Removal =
  | { readonly kind: "deleteTopics"; readonly topics: readonly string[] }
  /** `starts` has the first offset to keep, by partition. */
  | { readonly kind: "trim"; readonly topic: string; readonly starts: ReadonlyMap<number, number> }
  | { readonly kind: "settings"; readonly resource: ConfigResource; readonly change: ConfigChange }
  /** With `topic`, only the group's offsets in it go. */
  | { readonly kind: "deleteGroup"; readonly group: string; readonly topic?: string }
  /** A group or a queue stops holding records. With `offsets`, it moves there, and holds the rest. */
  | {
      readonly kind: "releaseHolds";
      readonly group: string;
      readonly offsets?: readonly GroupPosition[];
    }
  | { readonly kind: "clearQueue"; readonly queue: string; readonly topic: string | undefined }
  | {
      readonly kind: "abortTransaction";
      readonly producerId: number;
      readonly topics: readonly string[];
    }
  | { readonly kind: "promoteNow"; readonly mirror: string; readonly isConsistent: boolean }
  | { readonly kind: "reverseMirror" }
  | {
      readonly kind: "replicas";
      readonly topic: string;
      readonly count: number;
      readonly partitions?: Partitions;
    }
  | {
      readonly kind: "uncleanElection";
      readonly topics: readonly string[] | undefined;
      readonly partitions: Partitions;
    };

/** A cluster in trouble must not hold up the command that may mend it. */
const LOOK_UP_MS = 3_000;
const PLAN_TIMEOUT_MS = 10_000;

/** Counts up to a page for each topic. In most clusters, the first page has the schedules of all topics. */
async function countSchedules(
  { admin, options }: Planner,
  topics: readonly { readonly name: string }[],
): Promise<Map<string, { readonly count: number; readonly hasMore: boolean }>> {
  const query = { ...options, limit: LISTED_SCHEDULED_MAX };
  const first = await admin.schedules.page(query);
  const counts = topics.map(async ({ name }) => {
    const page =
      first.next === undefined ? first : await admin.schedules.page({ ...query, topic: name });
    const { length: count } = page.schedules.filter(({ topic }) => topic === name);
    return [name, { count, hasMore: page.next !== undefined }] as const;
  });
  return new Map(await Promise.all(counts));
}

/** A count is undefined if the user may not read the topic. Only a request by name shows that. */
async function countDelayed(
  { admin, options }: Planner,
  topics: readonly { readonly name: string }[],
): Promise<Map<string, number | undefined>> {
  const query = { ...options, limit: 0 };
  const all = await admin.scheduled.list(query);
  const counts = topics.map(async ({ name }) => {
    const listed = all.counts.has(name)
      ? all
      : await admin.scheduled.list({ ...query, topic: name }).catch(() => undefined);
    return [name, listed && (listed.counts.get(name) ?? 0)] as const;
  });
  return new Map(await Promise.all(counts));
}

async function planDeletion(planner: Planner, names: readonly string[]): Promise<RemovalPlan> {
  const topics = await visibleTopics(planner, names);
  const [plan, delayed, schedules] = await Promise.all([
    describeLosses(
      planner,
      topics.map((topic) => ({ ...lossOf(topic), isDeleted: true })),
    ),
    countDelayed(planner, topics).catch(() => undefined),
    countSchedules(planner, topics).catch(() => undefined),
  ]);
  const pending = topics.flatMap(({ name }) => {
    const records = delayed?.get(name);
    if (records === undefined || schedules === undefined) {
      return `This deletes any delayed records and schedules for ${name}, which could not be counted.`;
    }
    const { count = 0, hasMore = false } = schedules.get(name) ?? {};
    const lost = `${hasMore ? "more than " : ""}${counted(count, "schedule")}`;
    return [
      ...(records > 0
        ? [`${counted(records, "delayed record")} for ${name} will not be delivered.`]
        : []),
      ...(count > 0 ? [`This deletes ${lost} for ${name}.`] : []),
    ];
  });
  return {
    losesRecords: plan.losesRecords || pending.length > 0,
    lines: [...plan.lines, ...pending],
  };
}

async function planTrim(
  planner: Planner,
  name: string,
  starts: ReadonlyMap<number, number>,
): Promise<RemovalPlan> {
  const topic = await planner.admin.describeTopic(name, planner.options);
  const partitions = topic.partitions.filter(({ partition }) => starts.has(partition));
  const loss = lossOf({ ...topic, partitions }, ({ partition }) => starts.get(partition) ?? 0);
  const plan = await describeLosses(planner, [loss]);
  const keepsSome = partitions.some(
    ({ highWatermark, partition }) => starts.get(partition) !== highWatermark,
  );
  const onDisk =
    "Only whole segments leave the disk. Records that share a segment with a kept one become unreadable, but their bytes stay until retention or a later trim deletes the rest of that segment.";
  return plan.losesRecords && keepsSome ? { ...plan, lines: [...plan.lines, onDisk] } : plan;
}

function planOf(planner: Planner, removal: Removal): Promise<RemovalPlan> {
  switch (removal.kind) {
    case "deleteTopics":
      return planDeletion(planner, removal.topics);
    case "trim":
      return planTrim(planner, removal.topic, removal.starts);
    case "settings":
      return planSettings(planner, removal.resource, removal.change);
    case "deleteGroup":
      return planGroupDeletion(planner, removal.group, removal.topic);
    case "releaseHolds":
      return planRelease(planner, removal.group, removal);
    case "clearQueue":
      return planClear(planner, removal.queue, removal.topic);
    case "abortTransaction":
      return planAbort(planner, removal.producerId, removal.topics);
    case "promoteNow":
      return planPromotion(planner, removal.mirror, removal.isConsistent);
    case "reverseMirror":
      return Promise.resolve(REVERSAL_PLAN);
    case "replicas":
      return planReplicas(planner, removal.topic, removal.count, removal.partitions);
    case "uncleanElection":
      return planElection(planner, removal.topics, removal.partitions);
  }
}

/**
 * Returns what the action would remove, as far as the caller may describe it. A plan that cannot be
 * made says so, and counts as a loss, also of held records if the action can release them.
 * @throws MillraceError only `ABORTED`
 */
export async function planRemoval(
  client: ClusterClient,
  removal: Removal,
  signal?: AbortSignalLike,
): Promise<RemovalPlan> {
  const deadline = new AbortSource();
  const timer = client.runtime.clock.setTimer(PLAN_TIMEOUT_MS, () =>
    deadline.abort("it takes too long"),
  );
  const linked = linkSignals([signal, deadline.signal]);
  const options = { signal: linked.signal, timeoutMs: LOOK_UP_MS };
  const plan = await planOf({ admin: new Admin({ client }), client, options }, removal).catch(
    (error: unknown) => ({
      losesRecords: true,
      releasesHeld: removal.kind === "settings" || removal.kind === "releaseHolds",
      lines: [`What this deletes could not be counted: ${reasonOf(error)}`],
    }),
  );
  timer.cancel();
  linked.unlink();
  throwIfAborted(signal);
  return plan;
}
