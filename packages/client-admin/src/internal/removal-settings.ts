// Plans a change of settings by which topics keep less.

import { errorFromItem, plainSetting } from "@millrace/client-core";
import type { HeldPartition } from "@millrace/protocol";
import { counted } from "@millrace/runtime";
import { mapBounded } from "../calls/map-bounded.js";
import type { ConfigChange, ConfigResource } from "../topics/configs.js";
import type { PartitionDescription, TopicDescription } from "../topics/topics.js";
import { type Holder, heldIn, keptFrom, releasedRanges } from "./removal-holds.js";
import {
  demandAllTopics,
  describeLosses,
  lossOf,
  NO_LOSS,
  type Planner,
  type RemovalPlan,
  shortened,
  type TopicLoss,
  visibleTopics,
} from "./removal-losses.js";
import { keptText, outlookOf, spaceText } from "./removal-space.js";

type Settings = ReadonlyMap<string, string>;

/** The cluster's settings that are defaults for the keys of topics. */
const topicKeyOf: Settings = new Map([
  ["log.retention.ms", "retention.ms"],
  ["log.retention.bytes", "retention.bytes"],
  ["log.cleanup.policy", "cleanup.policy"],
  ["log.cleaner.delete.retention.ms", "delete.retention.ms"],
  ["log.cleaner.min.compaction.lag.ms", "min.compaction.lag.ms"],
]);
const TIERING = "remote.storage.enable";
const ID_WINDOW = "deduplication.window.ms";

/** The cluster's other limits, with the effect of a lower value. */
const otherLimits: Settings = new Map([
  ["group.share.delivery.count.limit", "Queues give up on a job after fewer deliveries."],
  ["offsets.retention.minutes", "The offsets of groups without members are deleted sooner."],
  ["transactional.id.expiration.ms", "Idle transactional ids are deleted sooner."],
  ["remote.storage.backup.retention.ms", "Older backups are deleted."],
]);

const isGroup = ({ kind }: Holder): boolean => kind !== "jobs" && kind !== "letters";

/** The cluster's limits whose lower value can end holds: whose, and when. */
const holdLimits = new Map([
  [
    "offsets.retention.minutes",
    {
      ends: ({ kind }: Holder) => kind === "idle-group",
      which: "the expired ones that retention keeps for groups without members, when these expire",
    },
  ],
  [
    "balancer.disk.max.percent",
    {
      ends: isGroup,
      which: "the expired ones that retention keeps for groups, if a disk is near that limit",
    },
  ],
]);

const decidingKeys = new Set([
  ...[...topicKeyOf].flat(),
  TIERING,
  ID_WINDOW,
  ...otherLimits.keys(),
  ...holdLimits.keys(),
]);

const units = [
  ["day", 86_400_000],
  ["hour", 3_600_000],
  ["minute", 60_000],
  ["second", 1_000],
] as const;

function durationText(ms: number): string {
  const [unit, unitMs] = units.find(([, size]) => ms % size === 0) ?? ["millisecond", 1];
  return counted(ms / unitMs, unit);
}

function limitIn(settings: Settings, key: string): number {
  const limit = Number(settings.get(key));
  return limit >= 0 && limit < Number.MAX_SAFE_INTEGER ? limit : Number.POSITIVE_INFINITY;
}

function settingText(settings: Settings, key: string): string {
  if (!key.endsWith(".ms") && !key.endsWith(".bytes")) {
    return settings.get(key) || "empty";
  }
  const limit = limitIn(settings, key);
  if (!Number.isFinite(limit)) {
    return "unlimited";
  }
  return key.endsWith(".ms") ? durationText(limit) : counted(limit, "byte");
}

const hasPolicy = (settings: Settings, policy: string): boolean =>
  settings.get("cleanup.policy")?.includes(policy) === true;

const expiresKeys = (settings: Settings): boolean =>
  hasPolicy(settings, "compact") && hasPolicy(settings, "delete");

/** Whether `key.index` keeps the cluster's `log.retention.ms` from the topic. */
function inheritsNoAge({ config }: TopicDescription): boolean {
  const settings = new Map(config.map(({ key, value }) => [key, String(value)]));
  const isOwn = config.some(({ key, source }) => key === "retention.ms" && source === "topic");
  return settings.get("key.index") === "true" && !isOwn && !expiresKeys(settings);
}

/** Says which records go, if they can lie anywhere in the log. */
function scatteredLoss(before: Settings, after: Settings): string | undefined {
  const falls = (key: string): boolean => limitIn(after, key) < limitIn(before, key);
  if (before.get(TIERING) === "true" && after.get(TIERING) !== "true") {
    return "those that are only in the object store";
  }
  if (!hasPolicy(after, "compact")) {
    return undefined;
  }
  if (!hasPolicy(before, "compact")) {
    return "those without a key, and all but the newest of each key";
  }
  if (falls("min.compaction.lag.ms") || falls(ID_WINDOW)) {
    return "the older values of each key that compaction has spared so far";
  }
  return falls("delete.retention.ms")
    ? `the tombstones, after ${settingText(after, "delete.retention.ms")}`
    : undefined;
}

/** Returns the limit of retention if the change makes it stricter. */
function stricterLimit(before: Settings, after: Settings, key: string): number | undefined {
  const inForce = (settings: Settings): number =>
    hasPolicy(settings, "delete") ? limitIn(settings, key) : Number.POSITIVE_INFINITY;
  return inForce(after) < inForce(before) ? inForce(after) : undefined;
}

/** Returns the first offset of each partition that is at most this old. A partition without one is left out. */
async function offsetsByAge(
  { admin, client, options }: Planner,
  topic: TopicDescription,
  ageMs: number,
): Promise<Map<number, number | null>> {
  const timestamp = Math.max(0, Math.floor(client.runtime.clock.nowMs() - ageMs));
  const partitions = lossOf(topic).ranges.map(({ partition }) => partition);
  // Without an answer, all records count as old.
  const found =
    partitions.length === 0
      ? []
      : await admin
          .listOffsets(topic.name, { timestamp }, { ...options, partitions })
          .catch(() => []);
  return new Map(found.map(({ offset, partition }) => [partition, offset]));
}

interface TopicChange {
  /** The new values that reach the topic. */
  readonly changed: Settings;
  /** The keys that get a value of the user's choice, which ends their holds. */
  readonly chosen: ReadonlySet<string>;
  /** The change is the cluster's. */
  readonly isInherited: boolean;
  readonly held: readonly HeldPartition[];
}

/** Returns the holders that outlast the change. Only their topic's own retention deletes open letters. */
const holdersAfter = (
  { chosen, isInherited }: TopicChange,
  holders: readonly Holder[],
): readonly Holder[] =>
  chosen.has("retention.ms")
    ? holders.filter(({ kind }) => kind === "jobs" || (isInherited && kind === "letters"))
    : holders;

/** Returns the limits that stop waiting for a holder, so that the topic has far older records than they allow. */
function endedWaits({ partitions }: TopicDescription, change: TopicChange): string[] {
  const released = releasedRanges(change.held, (holders) => holdersAfter(change, holders));
  const keepsTombstones = partitions.some(({ hold }) => hold?.isOfTombstones);
  return [
    ...(released.length > 0 ? ["retention.ms"] : []),
    ...(keepsTombstones ? ["delete.retention.ms"] : []),
  ].filter((key) => change.chosen.has(key));
}

/** Adds whether the loss includes held records. */
function withHolds(loss: TopicLoss, topic: TopicDescription, change: TopicChange): TopicLoss {
  const ends = new Map(loss.ranges.map(({ partition, to }) => [partition, to]));
  const releasesHeld =
    (ends.size > 0 && endedWaits(topic, change).includes("delete.retention.ms")) ||
    releasedRanges(change.held, () => []).some(
      ({ from, partition }) => from < (ends.get(partition) ?? 0),
    );
  return { ...loss, releasesHeld };
}

/** Returns nothing if the topic keeps as much as before. */
async function lossesBy(
  planner: Planner,
  topic: TopicDescription,
  change: TopicChange,
): Promise<TopicLoss[]> {
  const { changed, held } = change;
  if (topic.config.length === 0) {
    return [{ ...lossOf(topic), which: "it depends on settings that you may not read" }];
  }
  const before = new Map(topic.config.map(({ key, value }) => [key, String(value)]));
  const after = new Map([...before, ...changed]);
  if (inheritsNoAge(topic) && !changed.has("retention.ms") && expiresKeys(after)) {
    const inherited = await valuesOf(planner, undefined, ["log.retention.ms"], {});
    after.set("retention.ms", inherited.before.get("log.retention.ms") ?? "0");
  }
  for (const key of endedWaits(topic, change)) {
    before.set(key, "-1");
  }
  const scattered = scatteredLoss(before, after);
  const ageMs = stricterLimit(before, after, "retention.ms");
  const bytes = stricterLimit(before, after, "retention.bytes");
  const reasons = [
    ...(scattered === undefined ? [] : [scattered]),
    ...(ageMs === undefined ? [] : [`those older than ${durationText(ageMs)}`]),
    ...(bytes === undefined
      ? []
      : [`the oldest, down to ${counted(bytes, "byte")} in each partition`]),
  ];
  const young = ageMs === undefined ? undefined : await offsetsByAge(planner, topic, ageMs);
  const youngFrom = ({ highWatermark, logStartOffset, partition }: PartitionDescription): number =>
    young === undefined ? logStartOffset : (young.get(partition) ?? highWatermark);
  const limits = { retentionMs: ageMs ?? -1, retentionBytes: bytes ?? -1 };
  const lossUpTo = (end: typeof youngFrom): TopicLoss =>
    lossOf(topic, (each) => {
      // Records differ in size, and a tiered partition has more than its disk shows.
      const isTooLarge =
        bytes !== undefined && (each.sizeBytes > bytes || before.get(TIERING) === "true");
      return scattered !== undefined || isTooLarge ? each.highWatermark : end(each);
    });
  const loss = lossUpTo(youngFrom);
  if (reasons.length === 0) {
    return [];
  }
  const which = reasons.join("; ");
  if (loss.ranges.length === 0 || (ageMs ?? bytes) === undefined) {
    return [{ ...loss, which }];
  }
  const outlook = await outlookOf(planner, topic, limits);
  const jobsFrom = new Map(outlook.keptJobs.map(({ offset, partition }) => [partition, offset]));
  const heldFrom = new Map(
    held.map((it) => [it.partition, keptFrom(holdersAfter(change, it.holders))]),
  );
  const staysFrom: typeof youngFrom = (each) =>
    Math.min(
      youngFrom(each),
      jobsFrom.get(each.partition) ?? Number.POSITIVE_INFINITY,
      heldFrom.get(each.partition) ?? Number.POSITIVE_INFINITY,
    );
  const space = spaceText(topic, outlook, lossOf(topic, staysFrom).ranges);
  const kept = keptText(topic.name, outlook, lossOf(topic, youngFrom).ranges);
  return [{ ...lossUpTo(staysFrom), which, space, kept }];
}

/** Returns the values of these keys now and after the change. @throws if one cannot be known */
async function valuesOf(
  { client, options }: Planner,
  topic: string | undefined,
  keys: readonly string[],
  { set = {} }: ConfigChange,
): Promise<{ readonly before: Settings; readonly after: Settings }> {
  const type = topic === undefined ? "cluster" : "topic";
  const resources = [{ type, name: topic ?? "", keys }] as const;
  const [described] = (await client.request("any", "describeConfigs", { resources }, options)).body
    .resources;
  if (described !== undefined && described.errorCode !== 0) {
    throw errorFromItem(described, {});
  }
  const before = new Map<string, string>();
  const after = new Map<string, string>();
  for (const { fallback, key, source, value } of described?.entries ?? []) {
    const inherited = source === type ? fallback : value;
    const next = key in set ? plainSetting(key, String(set[key])) : inherited;
    if (typeof next !== "string") {
      throw new Error(`the broker does not say which value of ${key} would apply`);
    }
    // Until this key is set, offsets also stay as long as their records.
    const isUnlimited = key === "offsets.retention.minutes" && source === "default" && key in set;
    before.set(key, isUnlimited ? "-1" : String(value));
    after.set(key, next.trim().toLowerCase());
  }
  return { before, after };
}

/** Returns the changes of the cluster that reach a topic, under the topic's keys. */
function inheritedBy(topic: TopicDescription, cluster: Settings): Settings {
  const { config } = topic;
  const own = new Set(config.filter(({ source }) => source === "topic").map(({ key }) => key));
  if (inheritsNoAge(topic)) {
    own.add("retention.ms");
  }
  const changes = [...cluster].flatMap(([setting, value]) => {
    const key = topicKeyOf.get(setting);
    return key === undefined || own.has(key) ? [] : [[key, value] as const];
  });
  return new Map(changes);
}

export async function planSettings(
  planner: Planner,
  resource: ConfigResource,
  change: ConfigChange,
): Promise<RemovalPlan> {
  const keys = [...Object.keys(change.set ?? {}), ...(change.delete ?? [])].filter((key) =>
    decidingKeys.has(key),
  );
  // None of these keys can be set for a single broker.
  if (keys.length === 0 || (resource !== "cluster" && "broker" in resource)) {
    return NO_LOSS;
  }
  const name = resource === "cluster" ? undefined : resource.topic;
  const { after, before } = await valuesOf(planner, name, keys, change);
  const lowered = keys.filter((key) => limitIn(after, key) < limitIn(before, key));
  const endingLimits = lowered.flatMap((key) => holdLimits.get(key) ?? []);
  const reachesTopics = keys.some((key) => !otherLimits.has(key) && !holdLimits.has(key));
  const reachesAll = name === undefined && (reachesTopics || endingLimits.length > 0);
  if (reachesAll) {
    await demandAllTopics(planner);
  }
  const topics =
    name === undefined
      ? await visibleTopics(planner, reachesAll ? undefined : [])
      : [await planner.admin.describeTopic(name, planner.options)];
  const stored = topics.filter(({ partitions }) =>
    partitions.some(({ highWatermark }) => highWatermark !== 0),
  );
  const heldOf = await heldIn(planner, stored);
  const chosen = new Set(Object.keys(change.set ?? {}).map((key) => topicKeyOf.get(key) ?? key));
  const lossesOf = async (topic: TopicDescription): Promise<TopicLoss[]> => {
    const [isInherited, held] = [name === undefined, heldOf(topic)];
    const own = {
      changed: isInherited ? inheritedBy(topic, after) : after,
      chosen,
      isInherited,
      held,
    };
    const released = endingLimits.flatMap(({ ends, which }) => {
      const ranges = releasedRanges(held, (holders) => holders.filter((it) => !ends(it)));
      return ranges.length > 0 ? { topic: topic.name, ranges, unknownCount: 0, which } : [];
    });
    const direct = reachesTopics ? await lossesBy(planner, topic, own) : [];
    return [...direct, ...released].map((loss) => withHolds(loss, topic, own));
  };
  const losses = (await mapBounded(stored, lossesOf)).flat();
  const effects = lowered.flatMap((key) => otherLimits.get(key) ?? []);
  if (losses.length + effects.length === 0) {
    return NO_LOSS;
  }
  const plan = await describeLosses(planner, losses);
  const losesRecords = plan.losesRecords || effects.length > 0;
  const kept = shortened(
    losses.flatMap((loss) => loss.kept ?? []),
    "queue",
  );
  const lines = [
    ...keys.map((key) => `${key} becomes ${settingText(after, key)}.`),
    ...effects,
    ...plan.lines,
    ...kept,
  ];
  return {
    losesRecords,
    releasesHeld: losses.some((loss) => loss.releasesHeld),
    lines:
      losesRecords || kept.length > 0
        ? lines
        : [...lines, "No stored record is beyond that limit yet."],
  };
}
