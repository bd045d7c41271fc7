// The options of a queue's schedules, and the pages of `queue.schedules`.

import type { NewSchedule, ScheduleListing } from "@millrace/client-admin";
import { listQueueSchedules, RUN_RULES } from "@millrace/client-admin";
import {
  abortSignal,
  copyOptions,
  integerFrom,
  optional,
  readArgument,
  readOptions,
  refusal,
  rule,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import { LISTED_SCHEDULED_MAX, recordIdProblem } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { AddOptions } from "./add-options.js";
import { isMissing } from "./error-codes.js";
import { checkPriority, priorityOption, withPriority } from "./job-priority.js";
import { passed, type QueueDefinition, refuseUnknown } from "./queue-definition.js";
import type { QueueParts } from "./queue-parts.js";

/** The times of a schedule, `cron` or `everyMs`, and the options of its jobs. */
export type JobSchedule = Omit<NewSchedule, "id" | "topic" | "value"> &
  Pick<AddOptions, "priority"> & {
    /**
     * Skips a run while an earlier one is unfinished. Each run then has the `id` that `schedule`
     * returns. It needs a queue of one partition, which gets no more. Default false.
     */
    readonly unique?: boolean | undefined;
    /** Also runs the schedule now, unless its id exists already. Default false. */
    readonly immediately?: boolean | undefined;
  };

/** The options of `schedules`. */
export interface ScheduleListOptions {
  /** The most schedules of the page, up to 1,000. Default 100. */
  readonly limit?: number | undefined;
  /** The `next` of the previous page. */
  readonly after?: string | undefined;
  /** Ends the call with `ABORTED`. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The result of `schedules`. */
export interface SchedulePage {
  /** The schedules in the order of their ids, which are those that `schedule` took. */
  readonly schedules: ScheduleListing[];
  /** The `after` of the next page; undefined on the last one. */
  readonly next: string | undefined;
}

const scheduleId = rule<string>(
  "a schedule's id that is not empty",
  (id) => typeof id === "string" && id !== "",
);
const scheduleOptions = {
  cron: passed,
  everyMs: passed,
  headers: passed,
  immediately: optional(trueOrFalse),
  key: passed,
  priority: priorityOption,
  timeZone: passed,
  ttlMs: passed,
  unique: optional(trueOrFalse),
};
const hints = { every: "write everyMs", pattern: "write cron", tz: "write timeZone" };
const listOptions = {
  limit: withDefault(integerFrom(1, LISTED_SCHEDULED_MAX), 100),
  after: optional(scheduleId),
  signal: optional(abortSignal),
};

const WITHOUT_KEY =
  "a schedule has no key, so maxRunningPerKey does not limit its jobs; write schedule(id, { key, ... }, data)";

/** Schedules have one namespace in the cluster. */
export const clusterScheduleId = (queue: string, id: string): string =>
  `${queue}:${readArgument(id, "id", scheduleId)}`;

/** Returns the argument of `schedules.upsert`. @throws MillraceError `INVALID_CONFIG_VALUE` */
export function newSchedule(
  definition: Pick<QueueDefinition, "maxRunningPerKey" | "name" | "prioritized">,
  parts: QueueParts,
  { id, times, value }: Pick<NewSchedule, "id" | "value"> & { readonly times: JobSchedule },
): NewSchedule {
  const given = readArgument(times, "times", copyOptions) as JobSchedule;
  readOptions(given, scheduleOptions, hints, refuseUnknown);
  const { immediately = false, priority, unique = false, ...rest } = given;
  checkPriority(definition, priority);
  if (definition.maxRunningPerKey && (rest.key ?? null) === null) {
    parts.warnOnce(WITHOUT_KEY);
  }
  const { name: topic } = definition;
  const headers = withPriority(definition, rest.headers, priority);
  const rules = { [RUN_RULES]: { isUnique: unique, runsAtOnce: immediately } };
  return { ...rest, ...rules, headers, id: clusterScheduleId(topic, id), topic, value };
}

/** A queue that does not exist has an empty page. */
export async function readSchedulePage(
  parts: QueueParts,
  topic: string,
  options: ScheduleListOptions,
): Promise<SchedulePage> {
  const { after = "", limit, signal } = readOptions(options, listOptions, {}, refuseUnknown);
  const prefix = `${topic}:`;
  if (recordIdProblem(prefix + after) !== undefined) {
    throw refusal("after: expected the next of a previous page");
  }
  const query = { topic, prefix, after: prefix + after, limit: limit + 1 };
  const found = await listQueueSchedules(parts.queryOf({}).context, query, { signal }).catch(
    (error: unknown) => (isMissing(error) ? [] : Promise.reject(error)),
  );
  const schedules = found.slice(0, limit).map((it) => ({ ...it, id: it.id.slice(prefix.length) }));
  return { schedules, next: found.length > limit ? schedules.at(-1)?.id : undefined };
}
