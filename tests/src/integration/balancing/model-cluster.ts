// The controller's real commands and balancer, with modelled brokers: a copy takes one round, and
// the time is virtual. It is cheap enough for 10,000 partitions.

import assert from "node:assert/strict";
import {
  applyRecord,
  BALANCER_ROUND_MS,
  Balancer,
  type CommandName,
  type CommandRequest,
  type CommandResponse,
  commands,
  type DiskReport,
  emptyImage,
  METADATA_VERSION_MAX,
  type MetadataRecord,
  type PartitionImage,
  settingRecord,
} from "@millrace/controller";
import type { BrokerRoom } from "@millrace/protocol";
import { type Clock, silentLogger } from "@millrace/runtime";
import { watchRemovals } from "../../support/rules/isr-rule.js";

const policy = {
  defaultPartitions: 1,
  defaultReplicationFactor: -1,
  clampReplication: false,
  maxPartitionsPerTopic: 10_000,
  maxPartitions: 100_000,
  topicDefaults: {},
};

type BrokerOptions = Partial<CommandRequest<"registerBroker">>;
type SliceClock = Pick<Clock, "defer" | "monotonicMs">;

const stillClock: SliceClock = { defer: queueMicrotask, monotonicMs: () => 0 };

export class ModelCluster {
  readonly image: ReturnType<typeof emptyImage> = emptyImage();
  /** The disks by host id, or by node id for a broker without one. Default: a petabyte. */
  readonly capacities = new Map<string | number, number>();
  /** The size of each partition, by topic. Default 0. */
  readonly sizes = new Map<string, number>();
  /** The most replicas, by node id. Default: any number. */
  readonly rooms = new Map<number, number>();
  balancer: Balancer;
  /** The replicas that were copied to another broker. */
  copies = 0;
  /** Whether followers catch up. */
  isCopying = true;
  readonly #clock: SliceClock;
  readonly #checkIsr = watchRemovals(this.image, ({ problem }) => assert.equal(problem, undefined));
  readonly #options = new Map<number, BrokerOptions>();
  readonly #roomOf = (nodeId: number): BrokerRoom | undefined => {
    const replicasMax = this.rooms.get(nodeId);
    return replicasMax === undefined
      ? undefined
      : { replicasMax, bound: "files", isMemoryFull: false };
  };
  #nowMs = 0;
  #offset = 0;

  /** @param clock its time adds to the virtual time, and it runs the balancer's slices */
  constructor(clock: SliceClock = stillClock) {
    this.#clock = clock;
    this.balancer = this.newBalancer();
    this.set("balancer.enable", true);
  }

  get partitions(): PartitionImage[] {
    return [...this.image.topicsById.values()].flatMap((topic) => topic.partitions);
  }

  /** Returns a balancer that knows only the metadata, as after a restart of the controller. */
  newBalancer(): Balancer {
    return new Balancer({
      clock: {
        defer: (callback) => this.#clock.defer(callback),
        monotonicMs: () => this.#nowMs + this.#clock.monotonicMs(),
      },
      logger: silentLogger,
      metadata: {
        controllerId: 0,
        nodeId: 0,
        image: this.image,
        roomOf: this.#roomOf,
        submit: async (name, request) => this.run(name, request),
      },
      askDisk: async (nodeId) => {
        await new Promise<void>((resolve) => this.#clock.defer(resolve));
        return this.#report(nodeId);
      },
    });
  }

  run<Name extends CommandName>(name: Name, request: CommandRequest<Name>): CommandResponse<Name> {
    const outcome = commands[name](this.image, request as never, {
      nowMs: this.#nowMs,
      monotonicMs: this.#nowMs,
      offset: this.#offset,
      controllerId: 0,
      controllerDirectoryId: "disk-0",
      lastChangeOffset: -1,
      randomUuid: () => `id-${this.#offset++}`,
      policy,
      doubts: {
        isLinkInDoubt: () => false,
        isDiskInDoubt: () => false,
        isControllerInDoubt: () => false,
        roomOf: this.#roomOf,
      },
    });
    if (!outcome.ok) {
      throw new Error(`${outcome.error}: ${outcome.message}`);
    }
    this.#apply(outcome.records);
    return outcome.response as CommandResponse<Name>;
  }

  set(key: string, value: string | number | boolean | null): void {
    this.#apply([settingRecord(key, value === null ? null : String(value))]);
  }

  /** Starts further brokers, with the next ids. */
  add(count: number, optionsOf: (nodeId: number) => BrokerOptions = () => ({})): this {
    for (let left = count; left > 0; left--) {
      const nodeId = this.#options.size;
      this.#options.set(nodeId, optionsOf(nodeId));
      this.start(nodeId);
    }
    return this;
  }

  start(nodeId: number): void {
    this.run("registerBroker", {
      nodeId,
      incarnationId: `start-${this.#offset}`,
      directoryId: `disk-${nodeId}`,
      url: null,
      rack: null,
      softwareVersion: "model",
      maxMetadataVersion: METADATA_VERSION_MAX,
      configuration: {},
      ...this.#options.get(nodeId),
    });
  }

  kill(nodeId: number): void {
    this.run("fenceBroker", this.#incarnation(nodeId));
  }

  stop(nodeId: number): void {
    this.run("controlledShutdown", this.#incarnation(nodeId));
    this.kill(nodeId);
  }

  create(name: string, partitions: number, replicationFactor: number): this {
    const topics = [{ name, partitions, replicationFactor, config: {} }];
    assert.equal(this.run("createTopics", { topics, validateOnly: false })[0]?.error, "NONE");
    return this;
  }

  /** Lets the time pass and the followers catch up. */
  pass(ms: number): void {
    this.#nowMs += ms;
    const isUp = (nodeId: number): boolean => this.image.brokers.get(nodeId)?.isFenced === false;
    for (const topic of this.isCopying ? this.image.topicsById.values() : []) {
      for (const partition of topic.partitions) {
        const { addingReplicas, isr, leader, replicas } = partition;
        const live = isr.length < replicas.length ? replicas.filter(isUp) : isr;
        if (leader !== -1 && live.length > isr.length) {
          this.copies += addingReplicas.filter((id) => isUp(id) && !isr.includes(id)).length;
          const proposal = { ...partition, isr: live.map((id) => this.#incarnation(id)) };
          this.run("alterPartition", { ...this.#incarnation(leader), partitions: [proposal] });
        }
      }
    }
  }

  /** Runs one round after this time, and returns the number of steps that it started. */
  async round(afterMs: number = BALANCER_ROUND_MS): Promise<number> {
    const { startedCount } = this.balancer;
    this.pass(afterMs);
    await this.balancer.round();
    return this.balancer.startedCount - startedCount;
  }

  /** Runs rounds from this time on, until two in a row start nothing. */
  async rest(afterMs = 60_000): Promise<void> {
    this.pass(afterMs);
    for (let rounds = 0; (await this.round()) + (await this.round()) > 0; rounds++) {
      assert.ok(rounds < 5_000, "the balancer does not come to rest");
    }
  }

  /** Counts each broker's replicas or preferred leaderships. */
  counts(kind: "replicas" | "leaders", topic?: string): number[] {
    const partitions = this.image.topicsByName.get(topic ?? "")?.partitions ?? this.partitions;
    const ids = partitions.flatMap(({ replicas }) => (kind === "leaders" ? replicas[0] : replicas));
    return [...this.#options.keys()].map((nodeId) => ids.filter((id) => id === nodeId).length);
  }

  #incarnation(nodeId: number): { nodeId: number; brokerEpoch: number } {
    return { nodeId, brokerEpoch: this.image.brokers.get(nodeId)?.brokerEpoch ?? -1 };
  }

  #apply(records: readonly MetadataRecord[]): void {
    for (const record of records) {
      applyRecord(this.image, record);
    }
    this.#offset += records.length;
    this.#checkIsr(records);
    this.balancer.observe(records);
  }

  #report(nodeId: number): DiskReport {
    const diskOf = (id: number): string | number => this.#options.get(id)?.hostId ?? id;
    const sharers = [...this.#options.keys()].filter((id) => diskOf(id) === diskOf(nodeId));
    const capacityBytes = this.capacities.get(diskOf(nodeId)) ?? 1e15;
    let freeBytes = capacityBytes;
    const logs = new Map<string, Map<number, number>>();
    for (const [name, bytes] of this.sizes) {
      const { partitions = [], topicId = "" } = this.image.topicsByName.get(name) ?? {};
      const heldBy = (id: number) => partitions.filter(({ isr }) => isr.includes(id));
      logs.set(topicId, new Map(heldBy(nodeId).map(({ partition }) => [partition, bytes])));
      freeBytes -= bytes * sharers.flatMap(heldBy).length;
    }
    return { capacityBytes, freeBytes, logs };
  }
}

export const inThreeRacks = (nodeId: number): BrokerOptions => ({ rack: `rack-${nodeId % 3}` });

/** Returns brokers in three racks, with 10,000 partitions of three replicas in 109 topics. */
export function largeCluster(brokers: number, clock?: SliceClock): ModelCluster {
  const cluster = new ModelCluster(clock).add(brokers, inThreeRacks);
  const topics = Array.from({ length: 109 }, (_, index) => ({
    name: `topic-${index}`,
    partitions: index < 9 ? 1000 : 10,
    replicationFactor: 3,
    config: {},
  }));
  cluster.run("createTopics", { topics, validateOnly: false });
  return cluster;
}

/** Returns the fewest copies that give each broker of a large cluster its share. */
export const leastCopies = (counts: readonly number[]): number =>
  counts.reduce((sum, count) => sum + Math.max(0, 30_000 / counts.length - count), 0);
