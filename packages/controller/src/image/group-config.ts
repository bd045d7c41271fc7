// The configurations of groups. They are entries of the cluster's own configuration, like ACLs, and
// exist independently of their groups, as in Kafka.

import { pasteable, RATE_PERIOD_MS_MIN, RUNNING_LIMIT_MAX } from "@millrace/protocol/internal";
import { queuesRequirement } from "./feature-marks.js";
import type { MetadataImage } from "./metadata-image.js";
import { plainText, storedTables } from "./stored-table.js";

/** By group id. */
export const groupConfigs = storedTables({
  ...queuesRequirement,
  prefix: "group:",
  rows: plainText,
  isRestored: true,
  needsMore(key) {
    if (key === PRIORITIZED_KEY) {
      return { needs: "jobPriorities", subject: "a prioritized queue" };
    }
    if (isLimitKey(key)) {
      return { needs: "jobControl", subject: "a queue's limit of running jobs" };
    }
    return key === PAUSED_KEY || key === RATE_LIMIT_KEY
      ? { needs: "queueControl", subject: "the pause or rate limit of a queue" }
      : undefined;
  },
});

export interface GroupConfigKey {
  /** The accepted values, for an error message. */
  readonly expected: string;
  readonly isNumber: boolean;
  readonly documentation: string;
  accepts(value: string): boolean;
}

const numberKey = (min: number, max: number, documentation: string): GroupConfigKey => ({
  expected: `a whole number from ${min} to ${max}`,
  isNumber: true,
  documentation,
  accepts: (value) => /^\d{1,10}$/.test(value) && Number(value) >= min && Number(value) <= max,
});

/** Returns the milliseconds of `by_duration:PnDTnHnMn.nS`; undefined for any other text. */
export function resetDurationMs(value: string): number | undefined {
  const form =
    /^by_duration:P(?=.)(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i;
  const units = [86_400_000, 3_600_000, 60_000, 1_000];
  const parts = value.length > 64 ? undefined : form.exec(value)?.slice(1);
  return parts?.reduce((sum, part = "0", index) => sum + Number(part) * (units[index] ?? 0), 0);
}

export const PAUSED_KEY = "share.paused";
export const PRIORITIZED_KEY = "share.prioritized";
export const RATE_LIMIT_KEY = "share.rate.limit";

export const MAX_RUNNING_KEY = "share.max.running";
export const MAX_RUNNING_PER_KEY_KEY = "share.max.running.per.key";
export const LIMITED_TOPIC_KEY = "share.max.running.topic";

type LimitKey = typeof MAX_RUNNING_KEY | typeof MAX_RUNNING_PER_KEY_KEY | typeof LIMITED_TOPIC_KEY;

/** Whether the key is about a queue's limits of running jobs. */
export const isLimitKey = (key: string): key is LimitKey =>
  key === MAX_RUNNING_KEY || key === MAX_RUNNING_PER_KEY_KEY || key === LIMITED_TOPIC_KEY;

type Config = ReadonlyMap<string, string> | undefined;

export const limitsRunningJobs = (config: Config): boolean =>
  [MAX_RUNNING_KEY, MAX_RUNNING_PER_KEY_KEY].some((key) => Number(config?.get(key) ?? 0) > 0);

const isPrioritized = (config: Config): boolean => config?.get(PRIORITIZED_KEY) === "true";

/** Returns the command that lets a queue start its jobs in the order of their arrival again. */
export const unprioritizeCommand = (groupId: string): string =>
  pasteable`millrace queues prioritize ${groupId} --off`;

/** Returns the topic that must have one partition; undefined if the group has neither priorities nor a limit of running jobs. */
export function limitedTopicOf(groupId: string, config: Config): string | undefined {
  return limitsRunningJobs(config) || isPrioritized(config)
    ? (config?.get(LIMITED_TOPIC_KEY) ?? groupId)
    : undefined;
}

export interface RateLimit {
  readonly max: number;
  readonly perMs: number;
}

export const rateLimitText = (limit: RateLimit | null): string =>
  limit === null ? "none" : `${limit.max}/${limit.perMs}`;

/** Returns the limit of `MAX/MILLISECONDS`; null for any other text. */
export function parseRateLimit(value: string): RateLimit | null {
  const [max = 0, perMs = 0] = /^(\d{1,10})\/(\d{1,10})$/.exec(value)?.slice(1).map(Number) ?? [];
  const fits = max >= 1 && perMs >= RATE_PERIOD_MS_MIN && Math.max(max, perMs) <= 0x7fffffff;
  return fits ? { max, perMs } : null;
}

export const groupConfigKeys = {
  "share.auto.offset.reset": {
    expected: "earliest, latest or by_duration:PnDTnHnMn.nS",
    isNumber: false,
    documentation: "Where the share group starts in a partition that it has not read yet.",
    accepts: (value) =>
      value === "earliest" || value === "latest" || resetDurationMs(value) !== undefined,
  },
  "share.delivery.count.limit": numberKey(2, 1_000, "The most deliveries of one record."),
  "share.heartbeat.interval.ms": numberKey(
    5_000,
    15_000,
    "How often Kafka's clients send a heartbeat.",
  ),
  "share.isolation.level": {
    expected: "read_committed or read_uncommitted",
    isNumber: false,
    documentation: "Whether the share group gets records of open and aborted transactions.",
    accepts: (value) => value === "read_committed" || value === "read_uncommitted",
  },
  [MAX_RUNNING_KEY]: numberKey(
    0,
    RUNNING_LIMIT_MAX,
    "The most records that all members hold at once; 0 for no limit. It needs a topic of one partition.",
  ),
  [MAX_RUNNING_PER_KEY_KEY]: numberKey(
    0,
    RUNNING_LIMIT_MAX,
    "The most records with one key that all members hold at once; 0 for no limit. It needs a topic of one partition.",
  ),
  [LIMITED_TOPIC_KEY]: {
    expected: "the name of a topic",
    isNumber: false,
    documentation:
      "The topic that keeps one partition while the group limits its running records, or is prioritized. Default: the topic with the group's name.",
    accepts: (value) => /^[\w.-]{1,249}$/.test(value),
  },
  "share.partition.max.record.locks": numberKey(100, 3_500, "The most locks in one partition."),
  [PAUSED_KEY]: {
    expected: "true or false",
    isNumber: false,
    documentation: "Whether the brokers deliver no record to the share group.",
    accepts: (value) => value === "true" || value === "false",
  },
  [PRIORITIZED_KEY]: {
    expected: "true or false",
    isNumber: false,
    documentation:
      "Whether records with a lower number in the header __job.priority are delivered first. It needs a topic of one partition.",
    accepts: (value) => value === "true" || value === "false",
  },
  [RATE_LIMIT_KEY]: {
    expected: `none, or deliveries per milliseconds (at least ${RATE_PERIOD_MS_MIN}), such as 100/60000`,
    isNumber: false,
    documentation: "The most deliveries to all members together, as MAX/MILLISECONDS.",
    accepts: (value) => value === "none" || parseRateLimit(value) !== null,
  },
  "share.record.lock.duration.ms": numberKey(1_000, 3_600_000, "How long a lock lasts."),
  "share.session.timeout.ms": numberKey(
    45_000,
    60_000,
    "How long a silent member stays in the group.",
  ),
} as const satisfies Readonly<Record<string, GroupConfigKey>>;

export type GroupConfigKeyName = keyof typeof groupConfigKeys;

/** Returns a group's own entries; undefined if it has none. */
export const groupConfig = (
  image: MetadataImage,
  groupId: string,
): ReadonlyMap<string, string> | undefined => groupConfigs.of(groupId).stored(image);

/** Returns the ids of the groups that have entries. */
export const configuredGroups = groupConfigs.ids;
