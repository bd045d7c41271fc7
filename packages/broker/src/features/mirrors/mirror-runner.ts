// Runs one mirror's workers on this broker, and reports their progress and their problems.

import { AbortSource } from "@millrace/client-core";
import { type Mirror, mirrorsOf } from "@millrace/controller";
import type { Partition } from "../../partitions/partition.js";
import { hasSlept } from "../../util/has-slept.js";
import { Copier } from "./copy/copier.js";
import { Exporter } from "./copy/exporter.js";
import { SwitchDuties } from "./copy/switch-duties.js";
import { CutFollower } from "./cuts/cut-follower.js";
import { CutKeeper } from "./cuts/cut-keeper.js";
import type { MirrorProgress, PartitionProgress } from "./own-cluster.js";
import { isEnding } from "./phases.js";
import { followTarget } from "./plan/follow-target.js";
import { inboundPlan, Planner } from "./plan/planner.js";
import type { Problem } from "./problems.js";
import { SchemaFollower } from "./schemas/schema-follower.js";
import { KafkaCluster } from "./sources/kafka-cluster.js";
import { openSource } from "./sources/open-source.js";
import { missingKey } from "./sources/settings.js";
import { matchingTopics, partitionName, schemaScope, topicsOf } from "./topics.js";
import { staleLag, unknownLag } from "./workers/lag.js";
import type { MirrorServices, Worker, WorkerContext } from "./workers/worker.js";

const STEP_INTERVAL_MS = 200;

/** Returns the settings that a runner keeps. It is replaced when they change. */
export const fixedSettings = (mirror: Mirror): string => {
  const { address, bytesPerSecond, credentials, isOutbound, pattern, remoteClusterId } = mirror;
  return JSON.stringify([
    address,
    bytesPerSecond,
    credentials,
    mirror.sealedSecrets,
    isOutbound,
    pattern,
    remoteClusterId,
    schemaScope(mirror),
  ]);
};

export class MirrorRunner {
  readonly #context: WorkerContext;
  readonly #stopping = new AbortSource();
  readonly #remote: { close(): Promise<void> };
  readonly #workers: readonly Worker[];
  readonly #loops: readonly Promise<void>[];
  /** The subjects of the problems that the node's health shows. */
  #published = new Set<string>();

  constructor(services: MirrorServices, settings: Mirror) {
    const context = { ...services, settings, signal: this.#stopping.signal };
    this.#context = context;
    if (settings.isOutbound) {
      const target = new KafkaCluster(services.broker.runtime, settings);
      const planner = new Planner(context, (pass) => followTarget(pass, target));
      this.#remote = target;
      this.#workers = [planner, new Exporter(context, target)];
    } else {
      const source = openSource(services.broker, settings);
      const { registry } = source;
      const schemas =
        settings.copiesSchemas && registry ? new SchemaFollower(context, registry) : undefined;
      const cutFollower = new CutFollower(context, source, schemas);
      const planner = new Planner(context, inboundPlan(source, { cutFollower, schemas }));
      this.#remote = source;
      this.#workers = [
        planner,
        new Copier(context, source, schemas),
        new SwitchDuties(context),
        cutFollower,
        new CutKeeper(context),
      ];
    }
    this.#loops = [
      ...this.#workers.map((worker) => this.#repeat((mirror) => worker.step(mirror))),
      this.#repeat((mirror) => this.#publish(this.#problems(mirror))),
    ];
  }

  get settings(): Mirror {
    return this.#context.settings;
  }

  progress(mirror: Mirror): MirrorProgress {
    const { broker } = this.#context;
    const { image } = broker.controller;
    const topics = mirror.isOutbound
      ? matchingTopics(image, mirror.pattern)
      : topicsOf(image, mirror).map(({ topic }) => topic);
    const partitions = topics
      .flatMap((topic) => broker.partitions.ledOf(topic))
      .map((partition) => this.#progressOf(partition, mirror));
    const { name, revision } = mirror;
    return { name, revision, partitions, problems: this.#problems(mirror) };
  }

  /** Returns the problem that most likely holds a partition up; undefined if the partition is current. */
  problemOf(partition: Partition, mirror: Mirror): string | undefined {
    const problems = this.#progressOf(partition, mirror).lagMs === 0 ? [] : this.#problems(mirror);
    const topic =
      this.#context.broker.controller.image.topicsById.get(partition.topicId)?.name ?? "";
    const subjects = [partitionName({ topic, partition: partition.partition }), topic];
    return (problems.find(({ subject }) => subjects.includes(subject)) ?? problems[0])?.message;
  }

  async stop(): Promise<void> {
    this.#stopping.abort(new Error("the mirror has stopped"));
    this.#publish([]);
    await this.#remote.close();
    await Promise.all(this.#loops);
    await Promise.all(this.#workers.map(async (worker) => worker.stopped?.()));
  }

  async #repeat(step: (mirror: Mirror) => unknown): Promise<void> {
    const { broker, settings, signal } = this.#context;
    const { controller, runtime } = broker;
    // The constructor's caller is inside a metadata listener.
    await hasSlept(runtime.clock, 0, signal);
    while (!signal.aborted) {
      const mirror = mirrorsOf(controller.image).get(settings.name);
      try {
        if (mirror) {
          await step(mirror);
        }
      } catch (error) {
        runtime.stalls?.retrying({ operation: `the loop of mirror ${settings.name}` }, error);
      }
      await hasSlept(runtime.clock, STEP_INTERVAL_MS, signal);
    }
  }

  #progressOf(partition: Partition, mirror: Mirror): PartitionProgress {
    const open = partition.log.producers.transactions.open;
    const [lag = unknownLag] = this.#workers.flatMap((worker) => worker.lagOf?.(partition) ?? []);
    const [comparedEpoch = -1] = this.#workers.flatMap(
      (it) => it.comparedEpochOf?.(partition) ?? [],
    );
    return {
      topicId: partition.topicId,
      partition: partition.partition,
      endOffset: partition.highWatermark,
      isSettled:
        partition.isSettled && !this.#workers.some((it) => it.isChanging?.(partition, mirror)),
      openTransactions: Array.from(open, ([producerId, { firstOffset }]) => ({
        producerId,
        firstOffset,
      })),
      // An export measures its own log, also while it is paused.
      ...(mirror.state === "paused" && !mirror.isOutbound ? staleLag(lag) : lag),
      comparedEpoch,
    };
  }

  /** Returns the lasting problems. Those with the same message are one, under the first subject. */
  #problems(mirror: Mirror): Problem[] {
    if (this.settings.sealedSecrets !== null && !isEnding(mirror)) {
      return [{ cause: "login", subject: "", message: missingKey(mirror).reason }];
    }
    const diverged = topicsOf(this.#context.broker.controller.image, mirror, "copying").flatMap(
      ({ entry: { divergence }, topic }) =>
        divergence === null
          ? []
          : [{ cause: "diverged", subject: topic.name, message: divergence }],
    );
    const all = [...diverged, ...this.#workers.flatMap(({ problems }) => problems.list())];
    return [...Map.groupBy(all, ({ message }) => message)].map(([, same]) => same[0] as Problem);
  }

  #publish(problems: readonly Problem[]): void {
    const { logger, stalls } = this.#context.broker.runtime;
    const { name } = this.settings;
    const operation = `mirror ${name}`;
    const subjects = new Set(problems.map(({ subject }) => subject));
    for (const { cause, message, subject } of problems) {
      if (!this.#published.has(subject)) {
        logger.warn({ mirror: name, subject, cause, reason: message }, "a mirror has a problem");
      }
      stalls?.blocked({ operation, subject }, message);
    }
    for (const subject of [...this.#published].filter((each) => !subjects.has(each))) {
      stalls?.resolved({ operation, subject });
    }
    this.#published = subjects;
  }
}
