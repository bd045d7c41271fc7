// The requests by which 0.11.0 changes a queue's settings. `configureQueue` replaces them.

import { boolean, integer, map, nullable, withOptional } from "../../schema.js";
import { groupId } from "../groups/groups.js";
import {
  ifAny,
  jobKeys,
  LOCK_MS_MAX,
  LOCK_MS_MIN,
  queueRateLimit,
  RUNNING_LIMIT_MAX,
} from "./queue-control.js";

export const alterQueueSettingsRequest = map({
  groupId,
  /** null: no change. */
  paused: nullable(boolean),
  /** The new limit, or null. */
  rateLimit: nullable(queueRateLimit),
  /** Whether a `rateLimit` of null removes the limit. */
  removesRateLimit: boolean,
});

export const alterQueueSettingsResponse = map({});

export const limitQueueRequest = /* @__PURE__ */ withOptional<
  | "prioritized"
  | "keepUnfinished"
  | "expiresUnfinished"
  | "limitPerKey"
  | "lockMs"
  | "pauseKeys"
  | "resumeKeys"
>()(
  map({
    groupId,
    /** The most jobs that run at once. 0 removes the limit, and null changes nothing. */
    maxRunning: nullable(integer(0, RUNNING_LIMIT_MAX)),
    /** The same for the jobs of each key. */
    maxRunningPerKey: nullable(integer(0, RUNNING_LIMIT_MAX)),
    /** Whether jobs start in the order of their priorities. */
    prioritized: ifAny(boolean),
    /** Whether `retention.ms` deletes no unfinished job. False only ends a former true. */
    keepUnfinished: ifAny(boolean),
    /** Whether `retention.ms` deletes unfinished jobs, also in the topic of the queue's name. */
    expiresUnfinished: ifAny(boolean),
    /** The rate limit of each key. null removes it. */
    limitPerKey: ifAny(nullable(queueRateLimit)),
    /** The length of a lock. null returns to the broker's default. */
    lockMs: ifAny(nullable(integer(LOCK_MS_MIN, LOCK_MS_MAX))),
    /** The keys that join the paused ones. */
    pauseKeys: ifAny(jobKeys),
    /** The keys that leave the paused ones. */
    resumeKeys: ifAny(jobKeys),
  }),
);

export const limitQueueResponse = /* @__PURE__ */ withOptional<"isWhole">()(
  map({
    /** Always true. Only an SDK of 0.11.0 reads it. */
    isWhole: ifAny(boolean),
  }),
);
