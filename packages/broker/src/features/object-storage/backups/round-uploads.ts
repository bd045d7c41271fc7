// The controller's side of a round's uploads: it asks each partition's leader, and waits for all.

import type { TopicImage } from "@millrace/controller";
import { copyOf, readBarrier } from "@millrace/controller";
import {
  MillraceError,
  type NodeId,
  type RequestOf,
  UPLOADED_PARTITIONS_MAX,
} from "@millrace/protocol";
import { randomUuid } from "@millrace/runtime";
import type { SnapshotPartition } from "../archive/formats.js";
import { type BackupContext, problemText } from "../uploads/uploader.js";

/** A partition that fails this often is named in the snapshot, with its previous copy. */
const ATTEMPTS = 3;
const RETRY_MS = 1_000;

type JobSettings = Pick<RequestOf<"uploadPartitions">, "cutId" | "generation" | "isFull">;

interface Task {
  readonly topicId: string;
  readonly partition: number;
  problem: string | null;
}

export class RoundUploads {
  readonly #context: BackupContext;

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Returns each partition's copy after its upload, and why it is not up to date. */
  async upload(topics: readonly TopicImage[], job: JobSettings): Promise<SnapshotPartition[]> {
    const { broker, signal } = this.#context;
    const { controller, runtime } = broker;
    const tasks: Task[] = topics.flatMap(({ partitions, topicId }) =>
      partitions.map(({ partition }) => ({ topicId, partition, problem: null })),
    );
    const leaderOf = ({ partition, topicId }: Task): NodeId =>
      controller.image.topicsById.get(topicId)?.partitions[partition]?.leader ?? -1;
    let open = tasks;
    for (let attempt = 1; attempt <= ATTEMPTS && open.length > 0; attempt++) {
      if (attempt > 1) {
        await runtime.clock.sleep(RETRY_MS, signal);
      }
      this.assertController();
      await Promise.all(
        [...Map.groupBy(open, leaderOf)].map(([id, own]) => this.#uploadOn(id, own, job)),
      );
      open = open.filter(
        (it) => it.problem !== null && controller.image.topicsById.has(it.topicId),
      );
    }
    await readBarrier(controller);
    return tasks.map((task) => {
      const copy = copyOf(controller.image, task);
      return {
        ...task,
        copy: copy?.generation === job.generation ? copy : null,
        cutOffset: undefined,
      };
    });
  }

  /** Sets each task's problem. */
  async #uploadOn(nodeId: NodeId, tasks: readonly Task[], settings: JobSettings): Promise<void> {
    for (let from = 0; from < tasks.length; from += UPLOADED_PARTITIONS_MAX) {
      const partitions = tasks.slice(from, from + UPLOADED_PARTITIONS_MAX);
      const jobId = randomUuid(this.#context.broker.runtime.random);
      const job = { ...settings, jobId, partitions };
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
      this.assertController();
      const { problems } = (await broker.nodes.request(nodeId, "uploadPartitions", job, options))
        .body;
      if (problems !== null) {
        return problems;
      }
    }
  }

  assertController(): void {
    const { broker, signal } = this.#context;
    if (signal.aborted || broker.controller.controllerId !== broker.nodeId) {
      throw new MillraceError("NOT_CONTROLLER", "the controller changed during the backup");
    }
  }
}
