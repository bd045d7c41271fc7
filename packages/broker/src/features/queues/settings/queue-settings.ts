// The settings in effect for a share group: its configuration, then what its first member chose,
// then the broker's defaults.

import {
  groupConfig,
  type KafkaGroupKey,
  type QueueSettingValues,
  queueSettings,
  resetDurationMs,
  roleOf,
} from "@millrace/controller";
import {
  EARLIEST_TIMESTAMP,
  LATEST_TIMESTAMP,
  type Offset,
  type ResponseOf,
} from "@millrace/protocol";
import type { Needs } from "../../../broker-services.js";
import {
  COMMITTED,
  type Isolation,
  type Partition,
  UNCOMMITTED,
} from "../../../partitions/partition.js";
import { caughtUp } from "../storage/refusals.js";

export type QueueDefaults = ResponseOf<"queueState">["defaults"];
type Broker = Needs<"config" | "controller">;

/** The defaults of a group that a Kafka client creates. */
export const kafkaDefaults: QueueDefaults = {
  startTimestamp: LATEST_TIMESTAMP,
  isolationLevel: UNCOMMITTED,
  startOnlyFor: null,
};

/** The defaults of a worker of the SDK: no job is skipped, and only committed ones run. */
export const workerDefaults: QueueDefaults = {
  startTimestamp: EARLIEST_TIMESTAMP,
  isolationLevel: COMMITTED,
  startOnlyFor: null,
};

type GroupConfig = ReadonlyMap<string, string>;

const noConfig: GroupConfig = new Map();
/** Each request of a worker reads the settings, and 1,000 paused keys take a millisecond to parse. */
const valuesByConfig = new WeakMap<GroupConfig, QueueSettingValues>();

function parseValues(config: GroupConfig): QueueSettingValues {
  const entries = Object.entries(queueSettings).map(([name, it]) => [
    name,
    it.parse(config.get(it.key) ?? it.off),
  ]);
  return Object.fromEntries(entries);
}

export class QueueSettings {
  readonly #groupId: string;
  readonly #broker: Broker;
  #role: { readonly image: unknown; readonly name: string | undefined } | undefined;

  constructor(groupId: string, broker: Broker) {
    this.#groupId = groupId;
    this.#broker = broker;
  }

  /** The settings of `queueSettings`, as another object after each change of the group's configuration. */
  get values(): QueueSettingValues {
    const config = groupConfig(this.#broker.controller.image, this.#groupId) ?? noConfig;
    return valuesByConfig.getOrInsertComputed(config, parseValues);
  }

  /** Whether the jobs wake the runs of another queue. Their keys take turns without a setting. */
  get isOfWakes(): boolean {
    const { image } = this.#broker.controller;
    if (this.#role?.image !== image) {
      const topic = image.topicsByName.get(this.#groupId);
      this.#role = { image, name: topic && roleOf(image, topic.topicId)?.role };
    }
    return this.#role.name === "wakes";
  }

  get lockMs(): number {
    return this.values.lockMs ?? this.#broker.config["group.share.record.lock.duration.ms"];
  }

  /** How long a worker whose connection broke keeps its locks. */
  get disconnectGraceMs(): number {
    return this.#broker.config.groups.disconnectGraceMs;
  }

  get deliveryLimit(): number {
    const own = this.#own("share.delivery.count.limit");
    return Number(own ?? this.#broker.config["group.share.delivery.count.limit"]);
  }

  get locksMax(): number {
    const own = this.#own("share.partition.max.record.locks");
    return Number(own ?? this.#broker.config["group.share.partition.max.record.locks"]);
  }

  /** The heartbeat interval of Kafka's clients. */
  get heartbeatIntervalMs(): number {
    const own = this.#own("share.heartbeat.interval.ms");
    return Number(own ?? this.#broker.config["group.consumer.heartbeat.interval.ms"]);
  }

  /** The session timeout of a member that asks for none; 0 for the broker's default. */
  get sessionTimeoutMs(): number {
    const own = this.#own("share.session.timeout.ms");
    if (own === undefined) {
      return 0;
    }
    const minMs = this.#broker.config["group.consumer.min.session.timeout.ms"];
    const maxMs = this.#broker.config["group.consumer.max.session.timeout.ms"];
    return Math.min(Math.max(Number(own), minMs), maxMs);
  }

  isolation({ isolationLevel }: QueueDefaults): Isolation {
    const own = this.#own("share.isolation.level");
    return own === undefined ? isolationLevel : own === "read_committed" ? COMMITTED : UNCOMMITTED;
  }

  /**
   * Returns the offset at which the group starts in a partition that it has not read yet.
   * @throws MillraceError `OFFSET_NOT_AVAILABLE` while a new leader does not know the end
   */
  async startOffset(partition: Partition, defaults: QueueDefaults, nowMs: number): Promise<Offset> {
    const timestamp = this.#configuredStart(nowMs) ?? defaultStart(partition, defaults);
    if (timestamp === EARLIEST_TIMESTAMP) {
      return partition.logStartOffset;
    }
    const end = caughtUp(partition).readableEnd(this.isolation(defaults));
    const found =
      timestamp === LATEST_TIMESTAMP
        ? undefined
        : await partition.wholeLog.offsetForTimestamp(timestamp);
    return Math.min(found?.offset ?? end, end);
  }

  #configuredStart(nowMs: number): number | undefined {
    const own = this.#own("share.auto.offset.reset");
    if (own === undefined) {
      return undefined;
    }
    const durationMs = resetDurationMs(own);
    if (durationMs !== undefined) {
      return Math.max(0, Math.floor(nowMs - durationMs));
    }
    return own === "earliest" ? EARLIEST_TIMESTAMP : LATEST_TIMESTAMP;
  }

  #own(key: KafkaGroupKey): string | undefined {
    return groupConfig(this.#broker.controller.image, this.#groupId)?.get(key);
  }
}

function defaultStart(replica: Partition, { startOnlyFor, startTimestamp }: QueueDefaults): number {
  const isCovered = startOnlyFor?.some(
    ({ partitions, topicId }) => topicId === replica.topicId && replica.partition < partitions,
  );
  return isCovered === false ? EARLIEST_TIMESTAMP : startTimestamp;
}
