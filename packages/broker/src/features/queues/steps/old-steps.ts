// Trims the steps of the runs that have ended (ADR 73). Retention never deletes steps, so any doubt keeps them.
//
// A run stays while it has a record younger than its `keepMs`, is delayed, or has a record in the queue or among
// the dead letters at or behind their stored positions. A failure writes its letter before it finishes the job,
// and a retry writes the job before it finishes the letter. So one pass sees every such run if it takes the
// queue's position first, and the queue's end last.

import { holdRefusals, readOnlyReason, roleOf, type TopicImage } from "@millrace/controller";
import {
  type DecodedRecord,
  deadLetterMarksGroup,
  deadLetterTopicOf,
  JOB_TOKEN_HEADER,
  jobIdAt,
  LATEST_TIMESTAMP,
  Letter,
  type Offset,
  type PartitionHold,
  parseDelayedJobId,
  parseFirstRecord,
  RECORD_ID_HEADER,
  REPLAY_FIRST_HEADER,
} from "@millrace/protocol";
import { deletionTime, SharedRun } from "@millrace/runtime";
import type { StepHolds } from "../../../extensions.js";
import type { Partition } from "../../../partitions/partition.js";
import { ClusterRequests, demandSuccess } from "../../cluster-requests.js";
import { askNode } from "../answers/peers/peer-requests.js";
import { PeerLog } from "../letters/peer-log.js";
import type { QueueBroker } from "../services.js";
import {
  isYoung,
  keepMsOf,
  type OldRuns,
  oldRunsIn,
  RUNS_MAX,
  type Run,
  recordsFrom,
} from "./old-runs.js";

const TRIM_TIMEOUT_MS = 4_000;
/** The time for which a pass waits for the transactions that were open at a log's end. */
const TRANSACTIONS_MS = 10_000;

/** Returns the bytes of the segments from a run's first record on that are older than its `keepMs`. */
function oldSegmentBytes(partition: Partition, run: Run, nowMs: number): number {
  const { lastStableOffset: highWatermark, log, logStartOffset } = partition;
  const rules = {
    retentionMs: keepMsOf(run),
    retentionBytes: -1,
    highWatermark,
    logStartOffset,
    nowMs,
  };
  const kept = log.forecastRetention({ ...rules, keptOffset: run.firstOffset });
  return log.forecastRetention(rules).freedBytes - kept.freedBytes;
}

export class OldSteps implements StepHolds {
  readonly #broker: QueueBroker;
  readonly #requests: ClusterRequests;
  readonly #holds = new WeakMap<Partition, PartitionHold>();
  readonly #passedEpochs = new WeakMap<Partition, number>();
  readonly #pass = new SharedRun(() => this.#trimAll());

  constructor(broker: QueueBroker) {
    this.#broker = broker;
    this.#requests = new ClusterRequests(broker);
  }

  trim(): Promise<void> {
    return this.#pass.run();
  }

  /** Whether a pass should run before its time: to end a refusal, or because a new leader knows no hold yet. */
  get isPassDue(): boolean {
    const refusals = [...holdRefusals.all(this.#broker.controller.image).values()];
    return this.#led().some(
      ([{ topicId }, partition]) =>
        refusals.some((it) => it.topicId === topicId) ||
        this.#passedEpochs.get(partition) !== partition.leaderEpoch,
    );
  }

  /** Returns the job that kept the old steps of other jobs at the last pass. */
  holdOf(partition: Partition): PartitionHold | undefined {
    const hold = this.#holds.get(partition);
    return hold && hold.offset >= partition.logStartOffset ? hold : undefined;
  }

  all(): (readonly [Partition, PartitionHold])[] {
    return this.#led().flatMap(([, partition]) => {
      const hold = this.holdOf(partition);
      return hold ? [[partition, hold] as const] : [];
    });
  }

  #led(): (readonly [TopicImage, Partition])[] {
    const { controller, partitions } = this.#broker;
    return [...controller.image.topicsById.values()]
      .flatMap((topic) => partitions.ledOf(topic).map((partition) => [topic, partition] as const))
      .filter(([, { log }]) => log.config.hasKeyIndex)
      .filter(([{ topicId }]) => roleOf(controller.image, topicId)?.role === "steps");
  }

  async #trimAll(): Promise<void> {
    for (const [topic, partition] of this.#led()) {
      this.#passedEpochs.set(partition, partition.leaderEpoch);
      try {
        while (await this.#trim(topic, partition)) {
          // The partition had more old runs than one pass takes.
        }
      } catch (error) {
        const { logger } = this.#broker.runtime;
        const fields = { topic: topic.name, partition: partition.partition, error };
        logger.warn(fields, "old steps could not be deleted; the next pass tries again");
      }
    }
  }

  /** Resolves to whether more runs may be ready to go. */
  async #trim(steps: TopicImage, partition: Partition): Promise<boolean> {
    const {
      controller: { image },
      nodeId,
      runtime: { clock },
    } = this.#broker;
    const name = roleOf(image, steps.topicId)?.owner ?? "";
    // A mirror's copy follows its source.
    const [queue, dead] = [name, deadLetterTopicOf(name)].map((it) => image.topicsByName.get(it));
    if ([steps, queue, dead].some((it) => it && readOnlyReason(image, it.topicId))) {
      return false;
    }
    const nowMs = deletionTime(clock);
    const log = await PeerLog.open(this.#broker, steps, partition.partition);
    const { bytes, end, runs } = await oldRunsIn(recordsFrom(log, 0, clock), nowMs);
    if (runs.size > 0 && (await this.#mayReturn([name, deadLetterTopicOf(name)]))) {
      return false;
    }
    const needed =
      runs.size === 0 || !queue ? new Set<string>() : await this.#needed(queue, dead, runs);
    const [origin, first] =
      [...runs].find(([id, run]) => needed.has(id) || isYoung(run, nowMs)) ?? [];
    this.#holds.delete(partition);
    if (first && origin && needed.has(origin) && origin !== [...runs.keys()].at(-1)) {
      const held = {
        offset: first.firstOffset,
        jobId: first.jobId,
        // A pass may have read only some of the old runs.
        heldBytes: Math.max(bytes - first.bytesBefore, oldSegmentBytes(partition, first, nowMs)),
      };
      this.#holds.set(partition, {
        ...held,
        holder: name,
        kind: "jobs",
        untilMs: null,
        isOfTombstones: false,
      });
    }
    const beforeOffset = first?.firstOffset ?? end;
    // After a change of leader, the offsets may belong to other records.
    if (
      beforeOffset > partition.logStartOffset &&
      partition.leaderEpoch === log.bounds.leaderEpoch
    ) {
      const partitions = [{ topicId: steps.topicId, partition: partition.partition, beforeOffset }];
      const { body } = await this.#requests.request(nodeId, "deleteRecords", {
        partitions,
        timeoutMs: TRIM_TIMEOUT_MS,
      });
      demandSuccess(body.partitions);
    }
    return first === undefined && runs.size === RUNS_MAX;
  }

  /** Resolves to whether one of the topics is missing, and a restore could bring it back. */
  async #mayReturn(names: readonly string[]): Promise<boolean> {
    const { controller, extensions } = this.#broker;
    for (const name of names) {
      if (!controller.image.topicsByName.has(name) && (await extensions.hasBackupOf?.(name))) {
        return true;
      }
    }
    return false;
  }

  /** Resolves to those of the runs whose job can still be delivered. */
  async #needed(
    queue: TopicImage,
    dead: TopicImage | undefined,
    runs: OldRuns["runs"],
  ): Promise<Set<string>> {
    const needed = new Set<string>();
    const note = (letter: Letter, own: string | undefined): void => {
      const first = parseFirstRecord(queue.name, letter.text(REPLAY_FIRST_HEADER));
      for (const id of [
        own,
        first && jobIdAt(first),
        letter.text(JOB_TOKEN_HEADER),
        letter.text(RECORD_ID_HEADER),
      ]) {
        if (id !== undefined && runs.has(id)) {
          needed.add(id);
        }
      }
    };
    const positions = await this.#positions(queue.name, queue);
    const marks = dead && (await this.#positions(deadLetterMarksGroup(dead), dead));
    for await (const { record } of dead && marks ? this.#behind(dead, marks) : []) {
      const letter = new Letter(record);
      note(letter, letter.place && jobIdAt(letter.place));
    }
    for (const [id, { hasStarted }] of runs) {
      if (!hasStarted && parseDelayedJobId(id) && (await this.#isDelayed(queue, id))) {
        needed.add(id);
      }
    }
    for await (const { partition, record } of this.#behind(queue, positions)) {
      const { offset, timestamp } = record;
      note(new Letter(record), jobIdAt({ topic: queue.name, partition, offset, timestamp }));
    }
    return needed;
  }

  async #positions(groupId: string, { topicId }: TopicImage): Promise<Map<number, Offset>> {
    const own = (await this.#requests.offsets(groupId)).filter((it) => it.topicId === topicId);
    return new Map(own.map(({ offset, partition }) => [partition, offset]));
  }

  async #isDelayed({ name }: TopicImage, jobId: string): Promise<boolean> {
    const question = { place: null, isRecordId: false, wantsNewest: true, withResult: false };
    const request = { groupId: name, topic: name, jobId, ...question };
    return (await askNode(this.#broker, this.#broker.nodeId, "findJob", request)).delayed !== null;
  }

  /** Yields the committed records from the positions to the present ends. */
  async *#behind(
    topic: TopicImage,
    positions: ReadonlyMap<number, Offset>,
  ): AsyncGenerator<{ partition: number; record: DecodedRecord }> {
    const { clock } = this.#broker.runtime;
    for (const { partition } of topic.partitions) {
      const end = await this.#requests.offsetAt(topic, partition, LATEST_TIMESTAMP);
      const giveUpAtMs = clock.monotonicMs() + TRANSACTIONS_MS;
      let log = await PeerLog.open(this.#broker, topic, partition);
      while (log.bounds.end < end) {
        if (clock.monotonicMs() > giveUpAtMs) {
          throw new Error(`a transaction is open in ${topic.name}-${partition}`);
        }
        await clock.sleep(TRANSACTIONS_MS / 100);
        log = await PeerLog.open(this.#broker, topic, partition);
      }
      for await (const record of recordsFrom(log, positions.get(partition) ?? 0, clock)) {
        yield { partition, record };
      }
    }
  }
}
