// Runs the parts of topic restores whose partitions this broker leads, and reports them to the
// controller. The metadata is the only plan, so a new leader takes a part over by itself.

import {
  CONSUMER_OFFSETS_TOPIC,
  isRestoring,
  type RestorePart,
  restorePartOf,
  runningRestores,
  type TopicRestore,
} from "@millrace/controller";
import {
  MillraceError,
  type Offset,
  type RequestOf,
  type ResponseOf,
  SCHEDULED_TOPIC,
  type TopicId,
} from "@millrace/protocol";
import type { Partition } from "../../../partitions/partition.js";
import type { Call } from "../../../requests/operation.js";
import { hasSlept } from "../../../util/has-slept.js";
import type { TopicPart } from "../../feature-state.js";
import { stepsOf } from "../../states.js";
import { isDamage } from "../archive/archive.js";
import { type Backup, openBackup } from "../backups/backups.js";
import { type BackupContext, PARALLEL_TRANSFERS, problemText } from "../uploads/uploader.js";
import { hasBackupOf } from "./backup-choice.js";
import { beginRestore } from "./begin.js";
import { loadRecords } from "./load-records.js";
import { endOf, entriesOf, type Part } from "./part.js";
import { readGroups, type StoredGroups } from "./stored-groups.js";
import { epochEndOf, internalReader, lastSequenceOf } from "./stored-records.js";

const TICK_MS = 200;
const RETRY_MS = 1_000;
const REPORT_MS = 1_000;

interface Source extends StoredGroups {
  readonly backup: Backup;
  /** By `PARTITION EPOCH`. Many groups share an epoch, and each search reads a chunk. */
  readonly epochEnds: Map<string, Promise<Offset>>;
}

/** One restore on this broker. */
interface Job {
  readonly restoreId: TopicId;
  readonly restore: TopicRestore;
  /** The backup's shared data, which is read once for all parts. */
  source?: Promise<Source> | undefined;
}

export class TopicRestores {
  /** Resolves after the broker's signal has aborted. */
  readonly stopped: Promise<void>;
  readonly #context: BackupContext;
  readonly #jobs = new Map<TopicId, Job>();
  /** The partitions with a part at work. Each serves one restore at a time. */
  readonly #busy = new Set<Partition>();

  constructor(context: BackupContext) {
    this.#context = context;
    this.stopped = this.#run();
  }

  /** Serves `restoreTopic`. The caller's permissions apply to the import of schemas. */
  begin(request: RequestOf<"restoreTopic">, call: Call): Promise<ResponseOf<"restoreTopic">> {
    return beginRestore(this.#context, request, call);
  }

  hasBackupOf(topic: string): Promise<boolean> {
    return hasBackupOf(this.#context, topic);
  }

  async #run(): Promise<void> {
    const { broker, signal } = this.#context;
    while (await hasSlept(broker.runtime.clock, TICK_MS, signal)) {
      this.#startParts();
    }
  }

  #startParts(): void {
    const { controller, partitions } = this.#context.broker;
    const { image } = controller;
    for (const restoreId of this.#jobs.keys()) {
      if (!isRestoring(image, restoreId)) {
        this.#jobs.delete(restoreId);
      }
    }
    for (const [restoreId, restore] of runningRestores(image)) {
      const job = this.#jobs.getOrInsertComputed(restoreId, () => ({ restoreId, restore }));
      const own = image.topicsById.get(restoreId)?.partitions ?? [];
      const isLoaded = own.every((name) => restorePartOf(image, restoreId, name)?.isDone === true);
      for (const name of [...own, ...restore.internalParts]) {
        if (this.#busy.size >= PARALLEL_TRANSFERS || this.#context.signal.aborted) {
          return;
        }
        const lookup = partitions.find(name.topicId, name.partition);
        const isFree = lookup.ok && this.#mayStart(lookup.partition, isLoaded);
        if (isFree && restorePartOf(image, restoreId, name)?.isDone !== true) {
          this.#busy.add(lookup.partition);
          void this.#attempt(job, lookup.partition).then((isDone) => {
            this.#busy.delete(lookup.partition);
            if (isDone) {
              this.#startParts();
            }
          });
        }
      }
    }
  }

  /**
   * A part of the delay log reads every topic's delayed records twice, so those parts take turns.
   * Groups wait until the records are loaded, because a queue stores the leader epoch of that moment.
   */
  #mayStart(partition: Partition, isLoaded: boolean): boolean {
    if (partition.topic === CONSUMER_OFFSETS_TOPIC && !isLoaded) {
      return false;
    }
    return partition.topic === SCHEDULED_TOPIC
      ? ![...this.#busy].some(({ topic }) => topic === SCHEDULED_TOPIC)
      : !this.#busy.has(partition);
  }

  /** Returns whether the metadata shows the part as done. It never rejects. */
  async #attempt(job: Job, partition: Partition): Promise<boolean> {
    const { broker, signal } = this.#context;
    const { controller, runtime } = broker;
    const { restore, restoreId } = job;
    const { leaderEpoch, topicId } = partition;
    const name = { topicId, partition: partition.partition };
    const work = { operation: "restoring a topic", subject: restore.name };
    const stored = () => restorePartOf(controller.image, restoreId, name);
    let forkOffset = stored()?.forkOffset ?? null;
    const report = async (changes: Partial<RestorePart>, isFatal = false): Promise<void> => {
      const part = {
        doneBytes: stored()?.doneBytes ?? 0,
        isDone: false,
        problem: null,
        forkOffset,
        ...changes,
      };
      await controller.submit("reportRestore", { restoreId, name, leaderEpoch, part, isFatal });
    };
    const isCurrent = (): boolean =>
      !signal.aborted &&
      isRestoring(controller.image, restoreId) &&
      partition.isLeading &&
      partition.leaderEpoch === leaderEpoch;
    const assertCurrent = (): void => {
      if (!isCurrent()) {
        throw new MillraceError("NOT_LEADER_OR_FOLLOWER", "the partition's leader changed");
      }
    };
    let reportedAtMs = runtime.clock.monotonicMs();
    const onProgress = async (doneBytes: number): Promise<void> => {
      if (runtime.clock.monotonicMs() - reportedAtMs >= REPORT_MS) {
        await report({ doneBytes });
        reportedAtMs = runtime.clock.monotonicMs();
      }
    };
    const onFork = async (offset: number): Promise<void> => {
      forkOffset = Math.min(offset, forkOffset ?? offset);
      if (offset < partition.log.logEndOffset) {
        await report({});
      }
    };
    try {
      const source = await this.#sourceOf(job);
      const { backup } = source;
      const part = {
        broker,
        backup,
        restore,
        restoreId,
        partition,
        assertCurrent,
        onFork,
        onProgress,
      };
      await report({ doneBytes: await load(part, source), isDone: true });
      runtime.stalls?.resolved(work);
      return stored()?.isDone === true;
    } catch (error) {
      if (isCurrent()) {
        const problem = problemText(error);
        runtime.stalls?.retrying(work, error);
        if (problem !== stored()?.problem || isDamage(error)) {
          // The next attempt reports again.
          await report({ problem }, isDamage(error)).catch(() => undefined);
        }
        await hasSlept(runtime.clock, RETRY_MS, signal);
      }
      return false;
    }
  }

  async #sourceOf(job: Job): Promise<Source> {
    const { snapshot, source } = job.restore;
    const open = async (): Promise<Source> => {
      const backup = await openBackup(await this.#context.openArchive(), snapshot);
      return { backup, epochEnds: new Map(), ...(await readGroups(backup, source.topicId)) };
    };
    try {
      job.source ??= open();
      return await job.source;
    } catch (error) {
      job.source = undefined;
      throw error;
    }
  }
}

/** Does a part's work, and returns the number of bytes that it counts for. */
async function load(part: Part, { epochEnds, groups, isCommitted }: Source): Promise<number> {
  const { backup, partition, restore, restoreId } = part;
  const entries = entriesOf(backup, restore.source.name);
  if (partition.topicId === restoreId) {
    await loadRecords(part, isCommitted);
    return entries.get(partition.partition)?.copy?.sizeBytes ?? 0;
  }
  const internal: TopicPart = {
    ...part,
    groups,
    readInternal: internalReader(backup, isCommitted),
    endOffsetOf: (number) => endOf(entries.get(number)),
    epochEndOf(number, epoch) {
      const key = `${number} ${epoch}`;
      const end = epochEnds.get(key) ?? epochEndOf(backup, entries.get(number), epoch);
      epochEnds.set(key, end);
      end.catch(() => epochEnds.delete(key));
      return end;
    },
    lastSequenceOf: (number, producerId) => lastSequenceOf(backup, entries.get(number), producerId),
  };
  for (const steps of stepsOf("onTopicRestore")) {
    if ("load" in steps && steps.internalTopic === partition.topic) {
      await steps.load(internal);
    }
  }
  return 0;
}
