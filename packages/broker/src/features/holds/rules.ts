// Which holders a topic has, by its settings. A limit that an operator has chosen goes before a hold.

import {
  clusterTopicDefaults,
  hasOperatorsRetention,
  letterStanding,
  topicConfig,
} from "@millrace/controller";
import type { HoldKind } from "@millrace/protocol";
import { keepingQueues, type QueuesOfTopic } from "../queues/shared.js";
import type { HoldsBroker } from "./services.js";

/** A group's hold ends when its oldest unread record is this old. That covers a monthly job. */
export const UNREAD_MS_MAX = 45 * 24 * 3_600_000;

/** Returns the age at which a group's hold of a record ends. A longer retention keeps the record anyway. */
export const unreadMsMaxOf = ({ retentionMs }: { readonly retentionMs: number }): number =>
  Math.max(UNREAD_MS_MAX, retentionMs);

/** Unfinished jobs and open letters never give way. */
export const isFirm = (holder: { readonly kind: HoldKind; readonly isExpired?: true }): boolean =>
  (holder.kind === "jobs" && !holder.isExpired) || holder.kind === "letters";

/** Whether a holder gives way first, because nothing reads what it keeps. */
export const isIdle = (holder: { readonly kind: HoldKind; readonly isExpired?: true }): boolean =>
  holder.kind === "idle-group" || holder.kind === "unsubscribed-group" || holder.isExpired === true;

/** The holders besides the queues that keep their jobs. */
export interface Keeps {
  readonly letters: boolean;
  readonly groups: boolean;
}

export class HoldRules {
  readonly close: () => void;
  readonly #broker: HoldsBroker;
  #queuesOf: QueuesOfTopic | undefined;

  constructor(broker: HoldsBroker) {
    this.#broker = broker;
    this.close = broker.controller.subscribe(() => {
      this.#queuesOf = undefined;
    });
  }

  /** Returns the queues whose unfinished jobs stay in the topic, whatever its `retention.ms` is. */
  queuesOf(topic: string): string[] {
    this.#queuesOf ??= keepingQueues(this.#broker.controller.image);
    return this.#queuesOf(topic);
  }

  /** Returns the holders for which the limit `key` waits. */
  keeps(topic: string, key: "delete.retention.ms" | "retention.ms"): Keeps {
    const { config, controller } = this.#broker;
    const { image } = controller;
    const found = image.topicsByName.get(topic);
    const waits =
      found?.isInternal === false &&
      !(key === "retention.ms"
        ? hasOperatorsRetention(image, found)
        : topicConfig(image, topic).has(key));
    const isChosen = key in config.topicDefaults || key in clusterTopicDefaults(image, topic);
    const letters = waits && letterStanding(image, found.topicId) !== "none";
    return { letters, groups: waits && !isChosen };
  }
}
