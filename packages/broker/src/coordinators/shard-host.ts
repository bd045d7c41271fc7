// Runs state machines on the partitions of an internal topic: creates the topic, loads a shard for
// each partition that this node leads, resigns with the leadership, and forwards commands.

import type { TopicImage } from "@millrace/controller";
import { Shard } from "@millrace/coordinator";
import {
  encodeCbor,
  isMillraceError,
  MillraceError,
  type NodeId,
  reasonOf,
  type TopicId,
  wireErrors,
} from "@millrace/protocol";
import type { Work } from "@millrace/runtime";
import { decodeChecked } from "../nodes/command-codec.js";
import {
  createInternalTopic,
  type InternalTopicServices,
  takenByUser,
} from "../partitions/internal-topic.js";
import type { Leaderships, LeaderWork } from "../partitions/leaderships.js";
import type { Partition } from "../partitions/partition.js";
import { PartitionLog } from "./partition-log.js";
import type { HostedMachines, PartitionChoice, ShardDefinition } from "./shard-definition.js";

/** The limit of unanswered commands per shard. Every group member's heartbeat is one. */
const WAITING_MAX = 100_000;

const topicConfig = {
  "cleanup.policy": "compact",
  // The records of one command must fit into one batch.
  "max.message.bytes": String(1_048_588),
};

interface Led<Machines> extends LeaderWork {
  readonly partition: number;
  readonly log: PartitionLog;
  readonly shard: Shard;
  readonly machines: Machines;
  /** Resolves when the machines serve, or when loading has failed. */
  readonly loaded: Promise<void>;
}

/** An unreachable leader is replaced soon, so the client may retry. Refusals pass unchanged. */
const forClient = (error: unknown): unknown =>
  isMillraceError(error) && !(error.code in wireErrors)
    ? new MillraceError("COORDINATOR_NOT_AVAILABLE", reasonOf(error), { cause: error })
    : error;

function stopAll(machines: HostedMachines): void {
  for (const machine of Object.values(machines)) {
    machine.stop?.();
  }
}

export class ShardHost<Machines extends HostedMachines, Request, Response> {
  readonly #definition: ShardDefinition<Machines, Request, Response>;
  readonly #services: InternalTopicServices;
  readonly #led: Leaderships<Led<Machines>>;
  #creation: Promise<void> | undefined;
  /** The id of a user's topic that has this topic's name and holds the user's records. */
  #takenTopicId: TopicId | undefined;
  /** The topic at the last use. A user's new topic with this name is loaded only when it is used. */
  #usedTopicId: TopicId | undefined;

  /** Begins to load the shards that this node leads. */
  constructor(
    definition: ShardDefinition<Machines, Request, Response>,
    services: InternalTopicServices,
  ) {
    this.#definition = definition;
    this.#services = services;
    this.#usedTopicId = this.#topic()?.topicId;
    this.#led = services.partitions.whileLeading(
      ({ topic, topicId }) =>
        topic === definition.topic &&
        (topicId === this.#usedTopicId || this.#topic()?.isInternal === true),
      (partition) => this.#lead(partition),
    );
  }

  /** Returns the machines of the shards that are loaded or loading. */
  opened(): readonly Machines[] {
    return this.#led.all().map(({ machines }) => machines);
  }

  /** Returns the machines of all partitions that this node leads, and opens missing shards. */
  all(): readonly Machines[] {
    this.#use();
    return this.opened();
  }

  /** Like `all`, each with the number of its partition. */
  byPartition(): [number, Machines][] {
    this.#use();
    return this.#led.all().map(({ machines, partition }) => [partition, machines]);
  }

  /**
   * Returns the machines of a partition that this node leads. They refuse commands while they load.
   * @throws MillraceError `NOT_COORDINATOR`, `COORDINATOR_NOT_AVAILABLE`
   */
  local(choose: PartitionChoice): Machines {
    return this.#ledFor(choose).machines;
  }

  /** Like `local`, but waits until a new leader has created and loaded its log. */
  async whenLoaded(choose: PartitionChoice): Promise<Machines> {
    const { partitions } = this.#services;
    const topic = this.#topic();
    if (topic !== undefined) {
      const lookup = partitions.find(topic.topicId, choose(topic.partitions.length));
      if (!lookup.ok && lookup.error === "LEADER_NOT_AVAILABLE") {
        await partitions.whenReady(topic.topicId);
      }
    }
    const { machines, loaded } = this.#ledFor(choose);
    await loaded;
    return machines;
  }

  /**
   * Returns the leader of a partition; if that is this node, its shard is loaded. The first call in
   * a cluster creates the topic.
   * @throws MillraceError `COORDINATOR_NOT_AVAILABLE`, or why the topic cannot be created
   */
  async locate(choose: PartitionChoice): Promise<NodeId> {
    if (this.#topic() === undefined) {
      this.#creation ??= this.#create().finally(() => {
        this.#creation = undefined;
      });
      await this.#creation;
    }
    const topic = this.#topic();
    const leader = topic?.partitions[choose(topic.partitions.length)]?.leader;
    if (leader === undefined || leader < 0) {
      throw new MillraceError("COORDINATOR_NOT_AVAILABLE");
    }
    if (leader === this.#services.controller.nodeId) {
      await this.#ledFor(choose).loaded;
    }
    this.#assertOurs();
    return leader;
  }

  /**
   * Executes a command on the leader of its partition, on this node or another. Makes one attempt.
   * @throws MillraceError the machine's refusal, or as `locate`
   */
  async submit(request: Request): Promise<Response> {
    const { commands, topic } = this.#definition;
    const { nodes } = this.#services;
    const leader = await this.locate((count) => commands.partitionOf(request, count));
    const command = encodeCbor(request, commands.request);
    const { body } = await nodes
      .request(leader, "coordinateTxn", { topic, command }, { channel: "control" })
      .catch((error: unknown) => {
        throw forClient(error);
      });
    return decodeChecked(body.answer, commands.response(request));
  }

  /**
   * Executes a command that a node has submitted.
   * @throws MillraceError `INVALID_REQUEST` naming the field, the machine's refusal, or as `local`
   */
  async serve(command: Uint8Array): Promise<Uint8Array> {
    const { commands } = this.#definition;
    const request = decodeChecked(command, commands.request);
    const machines = this.local((count) => commands.partitionOf(request, count));
    return encodeCbor(await commands.execute(machines, request), commands.response(request));
  }

  /** Refuses new commands. Resolves when the accepted ones have their responses. */
  async close(): Promise<void> {
    this.#led.detach();
    const led = this.#led.all();
    for (const { machines } of led) {
      stopAll(machines);
    }
    await Promise.all(led.map(({ shard }) => shard.close()));
  }

  #ledFor(choose: PartitionChoice): Led<Machines> {
    const topic = this.#topic();
    if (topic === undefined) {
      const message = `${this.#definition.topic} does not exist yet; find the coordinator first`;
      throw new MillraceError("NOT_COORDINATOR", message);
    }
    this.#assertOurs();
    const number = choose(topic.partitions.length);
    const lookup = this.#services.partitions.find(topic.topicId, number);
    if (!lookup.ok) {
      throw lookup.error === "NOT_LEADER_OR_FOLLOWER"
        ? new MillraceError("NOT_COORDINATOR")
        : new MillraceError(
            "COORDINATOR_NOT_AVAILABLE",
            `${topic.name}-${number} cannot be used at the moment: ${lookup.error}`,
          );
    }
    this.#use();
    const led = this.#led.get(lookup.partition);
    if (led === undefined) {
      throw new MillraceError("COORDINATOR_NOT_AVAILABLE", "the broker is stopping");
    }
    return led;
  }

  #assertOurs(): void {
    if (this.#takenTopicId !== undefined && this.#takenTopicId === this.#topic()?.topicId) {
      throw takenByUser(this.#definition.topic);
    }
  }

  #topic(): TopicImage | undefined {
    return this.#services.controller.image.topicsByName.get(this.#definition.topic);
  }

  async #create(): Promise<void> {
    const { partitions, topic: name } = this.#definition;
    const config = { ...topicConfig, ...this.#definition.config };
    await createInternalTopic({ name, partitions, config }, this.#services);
    this.#use();
  }

  #use(): void {
    const topicId = this.#topic()?.topicId;
    if (topicId !== this.#usedTopicId) {
      this.#usedTopicId = topicId;
      this.#led.refresh();
    }
  }

  #lead(partition: Partition): Led<Machines> {
    const log = new PartitionLog(partition, this.#definition);
    const shard = new Shard({
      runtime: this.#services.runtime,
      log,
      maxBatchBytes: Math.min(
        partition.log.config.maxMessageBytes,
        partition.log.config.segmentBytes,
      ),
      maxWaiting: WAITING_MAX,
    });
    const parts = { log, shard, machines: this.#definition.machines(shard, log.epoch) };
    const stop = (): void => {
      this.#services.runtime.stalls?.resolved(this.#loadingOf(partition));
      stopAll(parts.machines);
      log.lose();
    };
    return { ...parts, partition: partition.partition, stop, loaded: this.#load(partition, parts) };
  }

  async #load(
    partition: Partition,
    { log, machines, shard }: Omit<Led<Machines>, "loaded" | "partition" | "stop">,
  ): Promise<void> {
    try {
      const reading = log.whenFlushed().then(() => shard.load());
      await this.#services.partitions.loads.during(partition, reading);
      for (const machine of Object.values(machines)) {
        void machine.run?.();
      }
      await this.#definition.onLoaded?.(machines);
    } catch (cause) {
      stopAll(machines);
      const hasResigned = isMillraceError(cause) && cause.code === "NOT_COORDINATOR";
      if (!hasResigned && this.#led.get(partition)?.log === log) {
        this.#reportFailedLoad(partition, cause);
      }
    }
  }

  #reportFailedLoad(partition: Partition, cause: unknown): void {
    const { subject, topic } = this.#definition;
    const { logger, stalls } = this.#services.runtime;
    const isTaken = this.#topic()?.isInternal === false;
    this.#takenTopicId = isTaken ? partition.topicId : undefined;
    const error = isTaken ? takenByUser(topic) : cause;
    stalls?.blocked(this.#loadingOf(partition), error);
    logger.error(
      { component: "coordinator", topic, partition: partition.partition, error },
      `the ${subject} of this partition cannot be served`,
    );
  }

  #loadingOf({ topic, partition }: Partition): Work {
    return { operation: `loading ${this.#definition.subject}`, subject: `${topic}-${partition}` };
  }
}
