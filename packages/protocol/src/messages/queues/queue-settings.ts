// The settings of a queue. They travel as one map by their names, which the controller's table checks.

import { openMap } from "../../open-map.js";
import { array, boolean, map, withOptional } from "../../schema.js";
import { topicName } from "../fields.js";
import { groupId } from "../groups/groups.js";
import { ifAny, jobKeys } from "./queue-control.js";

/** The pause and the limits of a queue. */
export interface QueueSettings {
  readonly paused: boolean;
  readonly rateLimit: { readonly max: number; readonly perMs: number } | null;
  /** The most jobs that all workers together run at once. It is absent without that limit. */
  readonly maxRunning?: number;
  /** The most jobs with one key that run at once. It is absent without that limit. */
  readonly maxRunningPerKey?: number;
  /** Jobs start in the order of their priorities. It is absent otherwise. */
  readonly prioritized?: boolean;
  /** Whether `retention.ms` spares unfinished jobs. If it is absent, the topic with the queue's name spares them. */
  readonly keepUnfinished?: boolean;
  /** The most jobs with one key that start in any period. It is absent without that limit. */
  readonly limitPerKey?: { readonly max: number; readonly perMs: number };
  /** The keys whose jobs do not start. It is absent without any. */
  readonly pausedKeys?: readonly Uint8Array[];
  /** How long a job stays with a silent worker. It is absent if the broker's default applies. */
  readonly lockMs?: number;
}

/** A change of a queue's settings. Null resets a setting, and undefined keeps it. */
export type QueueSettingsChange = {
  readonly [Name in Exclude<keyof QueueSettings, "pausedKeys">]?:
    | QueueSettings[Name]
    | null
    | undefined;
};

/** Each key names a setting, such as `paused` or `maxRunning`. An absent one stays as it is, and null resets one. */
export const queueSettingsChange = /* @__PURE__ */ openMap<QueueSettingsChange>()(map({}));

export const configureQueueRequest = /* @__PURE__ */ withOptional<"pauseKeys" | "resumeKeys">()(
  map({
    groupId,
    settings: queueSettingsChange,
    /** The keys that join the paused ones. */
    pauseKeys: ifAny(jobKeys),
    /** The keys that leave the paused ones. */
    resumeKeys: ifAny(jobKeys),
  }),
);

export const configureQueueResponse = map({});

export const describeQueueSettingsRequest = map({
  groupId,
  /** The node first catches up with the controller. */
  catchesUp: boolean,
});

/** Each further key names a setting. `paused` and `rateLimit` are always there. */
export const describeQueueSettingsResponse = /* @__PURE__ */ openMap<QueueSettings>()(
  /* @__PURE__ */ withOptional<"createdTopics" | "expiresUnfinished">()(
    map({
      /** `retention.ms` deletes unfinished jobs, also in the topic of the queue's name. */
      expiresUnfinished: ifAny(boolean),
      /** The existing topics that the queue has created. */
      createdTopics: ifAny(array(topicName)),
    }),
  ),
);
