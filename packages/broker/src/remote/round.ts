// A backup round on the controller's node: the leaders upload their partitions, then this node
// writes a snapshot that names the copies and holds the metadata.

import type { TopicImage } from "@millrace/controller";
import {
  type BackupRounds,
  copyOf,
  exportMetadata,
  readBarrier,
  roundsOf,
  SCHEMAS_TOPIC,
} from "@millrace/controller/internal";
import { MillraceError, type NodeId, type RequestOf } from "@millrace/protocol";
import { UPLOADED_PARTITIONS_MAX } from "@millrace/protocol/internal";
import { randomUuid } from "@millrace/runtime";
import { type Archive, vanishedDirectory } from "./archive.js";
import type { SnapshotPartition } from "./formats.js";
import { recoverGeneration, tiersOf } from "./tiers.js";
import { type BackupContext, problemText, type Uploader } from "./uploader.js";

/** A partition that fails this often is named in the snapshot, with its previous copy. */
const ATTEMPTS = 3;
const RETRY_MS = 1_000;
const NAMED_PARTITIONS_MAX = 3;

/**
 * Positions come before the records that they point to, so that a restored group repeats records
 * and skips none. Schemas come last, so that every record has its schema.
 */
const phases: readonly ((topic: TopicImage) => boolean)[] = [
  ({ isInternal, name }) => isInternal && name !== SCHEMAS_TOPIC,
  ({ isInternal }) => !isInternal,
  ({ isInternal, name }) => isInternal && name === SCHEMAS_TOPIC,
];

interface Task {
  readonly topicId: string;
  readonly partition: number;
  problem: string | null;
}

export class Round {
  /** The highest snapshot number that the round knows. */
  claimed: number;
  readonly startedMs: number;
  readonly #context: BackupContext;
  readonly #uploader: Uploader;
  readonly #isFull: boolean;

  constructor(context: BackupContext, uploader: Uploader, before: BackupRounds) {
    this.#context = context;
    this.#uploader = uploader;
    this.#isFull = before.fullRequested > before.served;
    this.claimed = before.claimed;
    this.startedMs = context.broker.runtime.clock.nowMs();
  }

  /** Resolves when the snapshot is stored: with null, or with the reason why it is incomplete. */
  async run(archive: Archive): Promise<string | null> {
    const { config, controller } = this.#context.broker;
    const newest = (await archive.snapshots()).at(-1)?.number ?? 0;
    const generation = await this.#generation(archive, newest);
    const copied: SnapshotPartition[] = [];
    for (const isInPhase of phases) {
      const topics = [...controller.image.topicsById.values()].filter(isInPhase);
      for (const { partition, problem, topicId } of await this.#upload(topics, generation)) {
        const copy = copyOf(controller.image, { topicId, partition });
        const current = copy?.generation === generation ? copy : null;
        copied.push({ topicId, partition, problem, copy: current });
      }
    }
    const previous = this.claimed;
    const number = Math.max(previous, newest) + 1;
    await controller.submit("claimSnapshot", { number, previous });
    this.claimed = number;
    const { image } = controller;
    const partitions = copied.filter(({ topicId }) => image.topicsById.has(topicId));
    const problem = this.#summarize(partitions);
    const settings = Object.entries(config.entries)
      .filter(([key]) => !key.startsWith("remote.storage."))
      .map(([key, value]) => ({ key, value }));
    const snapshot = { generation, metadata: exportMetadata(image), settings, partitions };
    await archive.writeSnapshot({ number, timeMs: this.startedMs }, snapshot);
    return problem;
  }

  /**
   * The copies in the metadata are valid only for the store that they were made in. A store without
   * the marker is new, emptied or unmounted; one with a newer snapshot has outlived this metadata.
   */
  async #generation(archive: Archive, newestSnapshot: number): Promise<string> {
    const found = await archive.generation();
    const { controller, runtime } = this.#context.broker;
    const strayTier = () =>
      tiersOf(controller.image).find(({ generation }) => generation !== found);
    if (found !== undefined && newestSnapshot <= this.claimed && strayTier() === undefined) {
      return found;
    }
    await readBarrier(controller);
    if (roundsOf(controller.image).claimed !== this.claimed) {
      throw new MillraceError("NOT_CONTROLLER", "another controller made a backup meanwhile");
    }
    const tier = strayTier() ?? tiersOf(controller.image)[0];
    if (tier !== undefined && newestSnapshot > this.claimed) {
      const message = `the object store has newer backups than this cluster's metadata, and topic ${tier.topic} is tiered: restore the newest backup, or delete the snapshots after number ${this.claimed}`;
      throw new MillraceError("INVALID_CONFIG", message);
    }
    if (tier !== undefined) {
      return await recoverGeneration(archive, tier);
    }
    if (archive.isDirectory && found === undefined && this.claimed > 0 && !this.#isFull) {
      throw vanishedDirectory();
    }
    const generation = await archive.beginGeneration();
    if (this.claimed > 0 || newestSnapshot > 0) {
      const message = "the object store does not match the metadata; uploading everything again";
      runtime.logger.warn({ generation }, message);
    }
    return generation;
  }

  async #upload(topics: readonly TopicImage[], generation: string): Promise<readonly Task[]> {
    const { broker, signal } = this.#context;
    const { controller, runtime } = broker;
    const tasks: Task[] = topics.flatMap(({ partitions, topicId }) =>
      partitions.map(({ partition }) => ({ topicId, partition, problem: null })),
    );
    let open = tasks;
    for (let attempt = 1; attempt <= ATTEMPTS && open.length > 0; attempt++) {
      if (attempt > 1) {
        await runtime.clock.sleep(RETRY_MS, signal);
      }
      this.#assertController();
      const byLeader = new Map<NodeId, Task[]>();
      for (const task of open) {
        const { topicId, partition } = task;
        const leader =
          controller.image.topicsById.get(topicId)?.partitions[partition]?.leader ?? -1;
        const own = byLeader.get(leader) ?? [];
        own.push(task);
        byLeader.set(leader, own);
      }
      await Promise.all(Array.from(byLeader, ([id, own]) => this.#uploadOn(id, own, generation)));
      open = open.filter(
        (it) => it.problem !== null && controller.image.topicsById.has(it.topicId),
      );
    }
    await readBarrier(controller);
    return tasks;
  }

  /** Sets each task's problem. */
  async #uploadOn(nodeId: NodeId, tasks: readonly Task[], generation: string): Promise<void> {
    for (let from = 0; from < tasks.length; from += UPLOADED_PARTITIONS_MAX) {
      const partitions = tasks.slice(from, from + UPLOADED_PARTITIONS_MAX);
      const jobId = randomUuid(this.#context.broker.runtime.random);
      const job = { jobId, generation, isFull: this.#isFull, partitions };
      const problems = await this.#runJob(nodeId, job).catch((error: unknown) =>
        partitions.map(() => problemText(error)),
      );
      for (const [index, task] of partitions.entries()) {
        task.problem = problems[index] ?? null;
      }
    }
  }

  async #runJob(nodeId: NodeId, job: RequestOf<"uploadPartitions">) {
    const { broker, signal } = this.#context;
    if (nodeId < 0) {
      throw new MillraceError("LEADER_NOT_AVAILABLE", "the partition has no leader");
    }
    const options = { channel: "client-waits", signal } as const;
    for (;;) {
      this.#assertController();
      const { problems } =
        nodeId === broker.nodeId
          ? await this.#uploader.upload(job)
          : (await broker.nodes.request(nodeId, "uploadPartitions", job, options)).body;
      if (problems !== null) {
        return problems;
      }
    }
  }

  #assertController(): void {
    const { broker, signal } = this.#context;
    if (signal.aborted || broker.controller.controllerId !== broker.nodeId) {
      throw new MillraceError("NOT_CONTROLLER", "the controller changed during the backup");
    }
  }

  #summarize(partitions: readonly SnapshotPartition[]): string | null {
    const { topicsById } = this.#context.broker.controller.image;
    const failed = partitions.filter(({ problem }) => problem !== null);
    const named = failed
      .slice(0, NAMED_PARTITIONS_MAX)
      .map((it) => `${topicsById.get(it.topicId)?.name}-${it.partition}: ${it.problem}`);
    return failed.length === 0
      ? null
      : `${failed.length} of ${partitions.length} partitions are incomplete (${named.join("; ")})`;
  }
}
