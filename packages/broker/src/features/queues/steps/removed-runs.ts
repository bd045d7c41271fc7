// Writes a wake job for each removed job that has steps. A worker of the queue then removes that job's
// children, with its own rights (ADR 73).

import { textBytes } from "@millrace/client-core";
import { type TopicImage, topicOfQueue } from "@millrace/controller";
import {
  type DecodedRecord,
  firstRecordIn,
  jobIdAt,
  type OffsetRange,
  partitionForKey,
  RecordBatchBuilder,
  runIdOf,
  wakeKeyOf,
} from "@millrace/protocol";
import { Budget, retry } from "@millrace/runtime";
import type { Partition } from "../../../partitions/partition.js";
import { within } from "../../../util/within.js";
import { idsOf } from "../answers/leader/queue-jobs.js";
import { askNode, leaderOf } from "../answers/peers/peer-requests.js";
import type { Span } from "../jobs/queue-window.js";
import { PeerLog } from "../letters/peer-log.js";
import type { QueueBroker } from "../services.js";

const RUNS_AT_ONCE = new Budget("queue.removed.runs", 500);
/** A removal must succeed while the topics of the steps are away or full, so it waits only this long. */
const WAIT_MS = 1_000;
/** After this time, the children are left until one of them ends, which wakes the parent too. */
const RETRY = { limitMs: 600_000, pause: 1_000 };

interface Topics {
  readonly jobs: TopicImage;
  readonly steps: TopicImage;
  readonly wakes: TopicImage;
}

interface Pending {
  readonly ranges: OffsetRange[];
  written?: Promise<void>;
  hasFailed?: boolean;
}

/** A record that has copied another job's id runs under its generated one, so both names are tried. */
function runsOf(record: DecodedRecord, { partition, topic }: Partition): string[] {
  const own = { topic, partition, offset: record.offset, timestamp: record.timestamp };
  const { recordId, token } = idsOf(record);
  const first = firstRecordIn(record.headers, topic) ?? own;
  return [jobIdAt(own), runIdOf({ topic, jobId: recordId ?? token ?? jobIdAt(own), token, first })];
}

export class RemovedRuns {
  readonly #broker: QueueBroker;
  readonly #pending = new Map<Partition, Pending>();

  constructor(broker: QueueBroker) {
    this.#broker = broker;
  }

  /** Returns a promise for which the removal should wait before it is stored. That never rejects. */
  wake(
    groupId: string,
    partition: Partition,
    spans: readonly Span[],
  ): Promise<unknown> | undefined {
    if (spans.length === 0 || groupId !== partition.topic || !this.#topicsOf(partition)) {
      return undefined;
    }
    const pending = this.#pending.getOrInsertComputed(partition, () => ({ ranges: [] }));
    for (const { first, last } of spans) {
      pending.ranges.push({ from: first, to: last + 1 });
    }
    pending.written ??= this.#writeAll(partition, pending);
    return pending.hasFailed
      ? undefined
      : within(this.#broker.runtime.clock, WAIT_MS, pending.written).catch(() => undefined);
  }

  #topicsOf({ topic }: Partition): Topics | undefined {
    const [jobs, steps, wakes] = (["jobs", "steps", "wakes"] as const).map((role) =>
      topicOfQueue(this.#broker.controller.image, topic, role),
    );
    return jobs && steps && wakes && { jobs, steps, wakes };
  }

  async #writeAll(partition: Partition, pending: Pending): Promise<void> {
    const { clock, logger } = this.#broker.runtime;
    const options = {
      ...RETRY,
      clock,
      report: { retrying: () => Object.assign(pending, { hasFailed: true }) },
      isOver: () => !partition.isLeading || partition.isRemoved,
    };
    do {
      const ranges = pending.ranges.splice(0).sort((one, other) => one.from - other.from);
      await retry(options, () => this.#write(partition, ranges)).catch((error: unknown) =>
        logger.warn(
          { queue: partition.topic, error },
          "the workers could not be told of removed jobs, so the children of those go on until one ends",
        ),
      );
    } while (pending.ranges.length > 0);
    this.#pending.delete(partition);
  }

  async #write(partition: Partition, ranges: readonly OffsetRange[]): Promise<void> {
    const topics = this.#topicsOf(partition);
    if (topics === undefined) {
      return;
    }
    const log = await PeerLog.open(this.#broker, topics.jobs, partition.partition);
    const keysByRun = new Map<string, string | null>();
    const flush = async (): Promise<void> => {
      const runIds = await this.#withSteps(topics.steps, [...keysByRun.keys()]);
      await this.#append(topics.wakes, runIds, keysByRun);
      keysByRun.clear();
    };
    for await (const record of log.records(ranges)) {
      for (const runId of runsOf(record, partition)) {
        keysByRun.set(runId, wakeKeyOf(record.key));
      }
      if (keysByRun.size >= RUNS_AT_ONCE.limit) {
        await flush();
      }
    }
    await flush();
  }

  /** Most of a cleared backlog has never started, and needs no wake job. */
  async #withSteps(steps: TopicImage, runIds: readonly string[]): Promise<string[]> {
    const { partitions, topicId } = steps;
    const groups = Map.groupBy(runIds, (it) => partitionForKey(textBytes(it), partitions.length));
    const found = [...groups].map(async ([partition, keys]) => {
      const leader = leaderOf(this.#broker, steps, partition);
      const { offsets } = await askNode(this.#broker, leader, "findNames", {
        topicId,
        partition,
        keys,
      });
      // A leader of the previous release has no entries for the keys.
      return keys.filter((_, at) => offsets[at]?.length !== 0);
    });
    return (await Promise.all(found)).flat();
  }

  async #append(
    wakes: TopicImage,
    runIds: readonly string[],
    keysByRun: ReadonlyMap<string, string | null>,
  ): Promise<void> {
    if (runIds.length === 0) {
      return;
    }
    const { clock, compute } = this.#broker.runtime;
    const timestamp = Math.floor(clock.nowMs());
    const builder = new RecordBatchBuilder();
    for (const runId of runIds) {
      const key = keysByRun.get(runId);
      builder.append({
        key: key ? textBytes(key) : null,
        value: textBytes(JSON.stringify({ runId })),
        headers: [],
        timestamp,
      });
    }
    const request = { topicId: wakes.topicId, partition: 0, guards: [] };
    const leader = leaderOf(this.#broker, wakes, 0);
    await askNode(this.#broker, leader, "appendReplays", request, builder.build({ compute }));
  }
}
