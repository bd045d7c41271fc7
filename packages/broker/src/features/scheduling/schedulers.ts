// Runs a scheduler on each partition of `__millrace_scheduled` that this node leads. Before the
// first delayed record the topic does not exist, and nothing runs.

import { MAX_MESSAGE_BYTES_DEFAULT, MillraceError, type TopicId } from "@millrace/protocol";
import { SCHEDULED_TOPIC } from "@millrace/protocol/internal";
import type { Timer } from "@millrace/runtime";
import { createInternalTopic, takenByUser } from "../../partitions/internal-topic.js";
import type { ScheduleCounts, SchedulerServices } from "./lane.js";
import { Scheduler } from "./scheduler.js";

const RETRY_MS = 50;

const scheduleTopic = {
  name: SCHEDULED_TOPIC,
  partitions: 4,
  config: {
    "cleanup.policy": "compact",
    // A record of the default limit fits with its envelope.
    "max.message.bytes": String(MAX_MESSAGE_BYTES_DEFAULT + 1024),
    // A delay counts from the broker's time.
    "message.timestamp.type": "LogAppendTime",
    "segment.bytes": String(32 * 1024 * 1024),
    // Neither default of the broker may apply: deliveries rely on synced records and on tombstones.
    flush: "sync",
    "delete.retention.ms": String(86_400_000),
  },
};

export class Schedulers {
  readonly counts: ScheduleCounts = { delivered: 0, cancelled: 0, dropped: 0 };
  /** The id of the schedule's topic; undefined while there is none. */
  topicId: TopicId | undefined;
  readonly #services: SchedulerServices;
  readonly #led = new Map<number, Scheduler>();
  readonly #unsubscribe: () => void;
  #retry: Timer | undefined;
  #isClosed = false;

  constructor(services: SchedulerServices) {
    this.#services = services;
    this.#unsubscribe = services.controller.subscribe(() => this.#follow());
    this.#follow();
  }

  /** Returns the schedulers that run here. */
  all(): readonly Scheduler[] {
    return [...this.#led.values()];
  }

  /**
   * Returns the scheduler of a partition, with all committed records in its index.
   * @throws MillraceError `NOT_LEADER_OR_FOLLOWER` and its kin
   */
  async of(partition: number): Promise<Scheduler> {
    this.#follow();
    const scheduler = this.#led.get(partition);
    if (scheduler === undefined) {
      const lookup = this.#services.partitions.find(this.topicId ?? "", partition);
      throw new MillraceError(lookup.ok ? "BROKER_NOT_AVAILABLE" : lookup.error);
    }
    await scheduler.whenCurrent();
    return scheduler;
  }

  /** Creates the schedule's topic if it is missing. @throws MillraceError why that fails */
  async prepare(): Promise<void> {
    if (this.topicId === undefined) {
      if (!(await createInternalTopic(scheduleTopic, this.#services)).isInternal) {
        throw takenByUser(SCHEDULED_TOPIC);
      }
      this.#follow();
    }
  }

  /** Starts and stops schedulers as the leaderships are now. */
  #follow(): void {
    const { controller, partitions, runtime } = this.#services;
    const topic = controller.image.topicsByName.get(SCHEDULED_TOPIC);
    this.topicId = topic?.isInternal === true ? topic.topicId : undefined;
    for (const [number, scheduler] of this.#led) {
      if (!scheduler.isLed || this.#isClosed) {
        scheduler.stop();
        this.#led.delete(number);
      } else {
        scheduler.wake();
      }
    }
    if (this.topicId === undefined || this.#isClosed) {
      return;
    }
    for (const { partition: number } of topic?.partitions ?? []) {
      const lookup = partitions.find(this.topicId, number);
      if (lookup.ok && !this.#led.has(number)) {
        this.#led.set(number, new Scheduler(lookup.partition, this.#services, this.counts));
      } else if (!lookup.ok && lookup.error !== "NOT_LEADER_OR_FOLLOWER") {
        // This node leads, and its log is not ready yet.
        this.#retry?.cancel();
        this.#retry = runtime.clock.setTimer(RETRY_MS, () => this.#follow());
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#retry?.cancel();
    this.#unsubscribe();
    this.#follow();
  }
}
