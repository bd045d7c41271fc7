// A cluster's metadata without a log: commands are decided and take effect at once, and time moves
// on request. For tests.

import type { DiskState } from "../commands/brokers/disk-state.js";
import type { CommandHandler, Doubts, MetadataCommand, TopicPolicy } from "../commands/command.js";
import {
  type CommandName,
  type CommandRequest,
  type CommandResponse,
  commands,
} from "../commands/index.js";
import { applyRecord } from "../image/apply.js";
import { emptyImage, type PartitionImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";

const policyDefault: TopicPolicy = {
  defaultPartitions: 1,
  defaultReplicationFactor: -1,
  clampReplication: false,
  maxPartitionsPerTopic: 1000,
  maxPartitions: 10_000,
  topicDefaults: {},
};

export interface BrokerOptions {
  readonly rack?: string | null;
  readonly hostId?: string;
  /** Another disk than before. */
  readonly disk?: number;
  /** Where it listens. */
  readonly port?: number;
  readonly isDiskFull?: boolean;
  readonly configuration?: Readonly<Record<string, string>> | undefined;
  readonly state?: DiskState;
}

const uuidOf = (first: number, second = 0): string =>
  `${first.toString(16).padStart(8, "0")}-0000-4000-8000-${second.toString(16).padStart(12, "0")}`;

export class TestCluster {
  readonly image = emptyImage();
  readonly policy: TopicPolicy;
  /** Everything that was committed, in order. */
  readonly records: MetadataRecord[] = [];
  nowMs = 0;
  doubts: Doubts | undefined;
  readonly #timers = new Map<
    string,
    { readonly atMs: number; readonly command: MetadataCommand }
  >();
  #uuids = 0;

  constructor(policy: Partial<TopicPolicy> = {}) {
    this.policy = { ...policyDefault, ...policy };
  }

  /** Node 0 is the controller. */
  static of(brokers: number, policy?: Partial<TopicPolicy>): TestCluster {
    const cluster = new TestCluster(policy);
    for (let nodeId = 0; nodeId < brokers; nodeId++) {
      cluster.register(nodeId);
    }
    return cluster;
  }

  /** @throws Error with the command's wire error */
  run<N extends CommandName>(name: N, request: CommandRequest<N>): CommandResponse<N> {
    const handler = commands[name] as unknown as CommandHandler<unknown, CommandResponse<N>>;
    const outcome = handler(this.image, request, {
      nowMs: this.nowMs,
      monotonicMs: this.nowMs,
      offset: this.records.length,
      controllerId: 0,
      controllerDirectoryId: "00000000-0000-4000-8000-000000000000",
      lastChangeOffset: this.records.findLastIndex(
        ({ kind }) => kind !== "brokerRegistrationChange",
      ),
      randomUuid: () => uuidOf(++this.#uuids * 7919),
      policy: this.policy,
      doubts: this.doubts,
    });
    if (!outcome.ok) {
      throw new Error(`${outcome.error}: ${outcome.message}`);
    }
    for (const record of outcome.records) {
      applyRecord(this.image, record);
      this.records.push(record);
    }
    for (const change of outcome.timers ?? []) {
      if (change.atMs === null) {
        this.#timers.delete(change.timer);
      } else {
        this.#timers.set(change.timer, change);
      }
    }
    return outcome.response;
  }

  register(nodeId: number, options: BrokerOptions = {}): number {
    const { rack = null, disk = 0, isDiskFull = false, port = 9092 } = options;
    return this.run("registerBroker", {
      nodeId,
      incarnationId: uuidOf(1, this.records.length),
      directoryId: uuidOf(2, nodeId * 1000 + disk),
      url: null,
      rack,
      hostId: options.hostId ?? null,
      softwareVersion: "1.0.0",
      nodeUrl: `ws://node-${nodeId}:${port}`,
      isDiskFull,
      ...options.state,
      ...(options.configuration && { configuration: options.configuration }),
    }).brokerEpoch;
  }

  incarnation(nodeId: number): { nodeId: number; brokerEpoch: number } {
    return { nodeId, brokerEpoch: this.image.brokers.get(nodeId)?.brokerEpoch ?? -1 };
  }

  heartbeat(...nodes: readonly number[]): void {
    for (const nodeId of nodes) {
      this.run("brokerHeartbeat", this.incarnation(nodeId));
    }
  }

  /** Ends the quiet period of brokers that were fenced, as the fitness keeper does. */
  endFaults(...nodes: readonly number[]): void {
    for (const nodeId of nodes) {
      this.run("setFault", { ...this.incarnation(nodeId), fault: undefined });
    }
  }

  fence(...nodes: readonly number[]): void {
    for (const nodeId of nodes) {
      this.run("fenceBroker", this.incarnation(nodeId));
    }
  }

  /**
   * Time passes; the timers that are due fire one after the other. `lateMs`: the process stood
   * still until then.
   */
  advance(ms: number, { isStalled = false } = {}): void {
    const endMs = this.nowMs + ms;
    for (;;) {
      const due = [...this.#timers].filter(([, { atMs }]) => atMs <= endMs);
      const next = due.sort(([, one], [, other]) => one.atMs - other.atMs)[0];
      if (next === undefined) {
        break;
      }
      const [timer, { atMs, command }] = next;
      this.nowMs = isStalled ? endMs : Math.max(this.nowMs, atMs);
      this.#timers.delete(timer);
      this.run(command.name as CommandName, command.request as never);
    }
    this.nowMs = endMs;
  }

  create(
    name: string,
    rest: { partitions?: number; replicas?: number; config?: object } = {},
  ): void {
    const { partitions = 1, replicas = -1, config = {} } = rest;
    const [created] = this.run("createTopics", {
      topics: [
        { name, partitions, replicationFactor: replicas, config: config as Record<string, string> },
      ],
      validateOnly: false,
    });
    if (created?.error !== "NONE") {
      throw new Error(`${created?.error}: ${created?.message}`);
    }
  }

  partition(name: string, number = 0): PartitionImage {
    const partition = this.image.topicsByName.get(name)?.partitions[number];
    if (partition === undefined) {
      throw new Error(`no partition ${name}-${number}`);
    }
    return partition;
  }

  /** The leader says who is in sync. Returns the error. */
  alterIsr(name: string, isr: readonly number[], number = 0): string {
    const { topicId, leader, leaderEpoch, partitionEpoch } = this.partition(name, number);
    const members = isr.map((nodeId) => this.incarnation(nodeId));
    const proposal = { topicId, partition: number, leaderEpoch, partitionEpoch, isr: members };
    const [altered] = this.run("alterPartition", {
      ...this.incarnation(leader),
      partitions: [proposal],
    });
    return altered?.error ?? "nothing";
  }
}
