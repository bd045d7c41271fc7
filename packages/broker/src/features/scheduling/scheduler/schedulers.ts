// Keeps an index for each partition of `__millrace_scheduled` on this node, and runs a scheduler on
// those that it leads. Before the first delayed record
// the topic does not exist, and nothing runs.

import { textBytes } from "@millrace/client-core";
import {
  MAX_MESSAGE_BYTES_DEFAULT,
  MillraceError,
  partitionForKey,
  SCHEDULED_TOPIC,
  type TopicId,
} from "@millrace/protocol";
import { createInternalTopic, takenByUser } from "../../../partitions/internal-topic.js";
import type { Leaderships } from "../../../partitions/leaderships.js";
import type { PartitionName } from "../../../util/partition-map.js";
import type { DelayCounts, SchedulerServices } from "../delivery/spool.js";
import { TOMBSTONE_RETENTION_MS } from "../log/delay-log.js";
import { DelayReplica } from "../replica/delay-replica.js";
import { DeliveryOrder } from "./delivery-order.js";
import { Scheduler } from "./scheduler.js";

const delayLogTopic = {
  name: SCHEDULED_TOPIC,
  partitions: 4,
  config: {
    "cleanup.policy": "compact",
    // A record of the default limit fits with its envelope.
    "max.message.bytes": String(MAX_MESSAGE_BYTES_DEFAULT + 1024),
    // A delay counts from the broker's time.
    "message.timestamp.type": "LogAppendTime",
    // Neither default of the broker may apply: deliveries rely on synced records and on tombstones.
    flush: "sync",
    "delete.retention.ms": String(TOMBSTONE_RETENTION_MS),
  },
};

/** The member is undefined on a broker without this feature. */
export interface SchedulingShares {
  readonly schedulers?: Schedulers;
}

export class Schedulers {
  readonly counts: DelayCounts = {
    delivered: 0,
    cancelled: 0,
    replaced: 0,
    dropped: 0,
    duplicate: 0,
    runs: { started: 0, merged: 0, skipped: 0 },
  };
  readonly #services: SchedulerServices;
  readonly #hosted: Leaderships<DelayReplica>;
  readonly #led: Leaderships<Scheduler>;
  readonly #unsubscribe: () => void;

  constructor(services: SchedulerServices) {
    const { controller, partitions } = services;
    this.#services = services;
    const order = new DeliveryOrder(services.runtime.clock, () => this.#ofLedPartitions());
    const isSchedule = ({ topicId }: PartitionName): boolean => topicId === this.topicId;
    this.#hosted = partitions.whileHosting(
      isSchedule,
      (partition) => new DelayReplica(partition, services.runtime, partitions.names.indexes),
    );
    this.#led = partitions.whileLeading(isSchedule, (partition) => {
      const replica = this.#hosted.get(partition) as DelayReplica;
      return new Scheduler(replica, services, this.counts, order);
    });
    // A spool may wait for a change of the metadata, such as a mirror's promotion.
    this.#unsubscribe = controller.subscribe(() => {
      for (const scheduler of this.all()) {
        scheduler.wake();
      }
    });
  }

  /** The id of the delay log; undefined while there is none. */
  get topicId(): TopicId | undefined {
    const topic = this.#services.controller.image.topicsByName.get(SCHEDULED_TOPIC);
    return topic?.isInternal === true ? topic.topicId : undefined;
  }

  get partitionCount(): number {
    const topic = this.#services.controller.image.topicsByName.get(SCHEDULED_TOPIC);
    return topic?.partitions.length ?? delayLogTopic.partitions;
  }

  /** Those of all partitions that this node leads or follows. */
  get replicas(): readonly DelayReplica[] {
    return this.#hosted.all();
  }

  /** Returns the schedulers that run here. */
  all(): readonly Scheduler[] {
    return this.#led.all();
  }

  /**
   * Returns the scheduler of a partition, with all committed records in its index.
   * @throws MillraceError `NOT_LEADER_OR_FOLLOWER` and its kin
   */
  async of(partition: number): Promise<Scheduler> {
    const lookup = this.#services.partitions.find(this.topicId ?? "", partition);
    const scheduler = lookup.ok ? this.#led.get(lookup.partition) : undefined;
    if (scheduler === undefined) {
      throw new MillraceError(lookup.ok ? "BROKER_NOT_AVAILABLE" : lookup.error);
    }
    await scheduler.whenCurrent();
    return scheduler;
  }

  /** Returns the partition that has the entries of a record id or of a schedule's id. */
  partitionOf(name: string): number {
    return partitionForKey(textBytes(name), this.partitionCount);
  }

  /** As `of`, for the partition of a name. */
  ofName(name: string): Promise<Scheduler> {
    return this.of(this.partitionOf(name));
  }

  /** Returns a scheduler for each partition that this broker is to lead; undefined for one that has not started. */
  #ofLedPartitions(): (Scheduler | undefined)[] {
    const { controller } = this.#services;
    const running = this.all();
    const { partitions = [] } = controller.image.topicsByName.get(SCHEDULED_TOPIC) ?? {};
    return partitions
      .filter(({ leader }) => leader === controller.nodeId)
      .map(({ partition }) => running.find((it) => it.partition.partition === partition));
  }

  /** Creates the delay log if it is missing. @throws MillraceError why that fails */
  async prepare(): Promise<void> {
    if (this.topicId === undefined) {
      if (!(await createInternalTopic(delayLogTopic, this.#services)).isInternal) {
        throw takenByUser(SCHEDULED_TOPIC);
      }
    }
  }

  close(): void {
    this.#unsubscribe();
    this.#led.close();
    this.#hosted.close();
  }
}
