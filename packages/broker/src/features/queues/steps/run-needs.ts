// Finds the runs whose job can still be delivered: it is unfinished, delayed, or has an open letter.
//
// A failure writes its letter before it finishes the job, and a retry writes the job before it finishes the
// letter. So one search sees every such run if it takes the queue's position first, and the queue's end last.

import type { TopicImage } from "@millrace/controller";
import {
  type DecodedRecord,
  hasOffset,
  JOB_TOKEN_HEADER,
  jobIdAt,
  LATEST_TIMESTAMP,
  Letter,
  type Offset,
  type OffsetRange,
  originOfRun,
  parseDelayedJobId,
  parseFirstRecord,
  RECORD_ID_HEADER,
  REPLAY_FIRST_HEADER,
  rangesOutside,
} from "@millrace/protocol";
import { ClusterRequests } from "../../cluster-requests.js";
import { marksOf } from "../answers/job/open-letters.js";
import { askNode } from "../answers/peers/peer-requests.js";
import { PeerLog } from "../letters/peer-log.js";
import type { QueueBroker } from "../services.js";
import { unfinishedRanges } from "../storage/unfinished-jobs.js";
import { type Run, recordsIn } from "./old-runs.js";

/** The time for which a search waits for the transactions that were open at a log's end. */
const TRANSACTIONS_MS = 10_000;

interface Place {
  readonly partition: number;
  readonly offset: Offset;
}

export type Need =
  | ({ readonly by: "job" } & Place)
  | ({ readonly by: "letter"; readonly failedAtMs: number } & Place)
  | { readonly by: "delay"; readonly jobId: string };

/** Returns a partition's unfinished jobs, or its open letters, before `end`. */
type Open = (partition: number, end: Offset) => OffsetRange[];

export class RunNeeds {
  readonly #broker: QueueBroker;
  readonly #requests: ClusterRequests;
  readonly #jobs: TopicImage | undefined;
  readonly #letters: TopicImage | undefined;

  /** A missing topic needs nothing. */
  constructor(broker: QueueBroker, jobs: TopicImage | undefined, letters: TopicImage | undefined) {
    this.#broker = broker;
    this.#requests = new ClusterRequests(broker);
    this.#jobs = jobs;
    this.#letters = letters;
  }

  /** Resolves to a look-up for these runs. An unfinished job goes before a letter, and a later failure before an earlier one. */
  async of(runs: readonly Run[]): Promise<(run: Run) => Need | undefined> {
    const needs = new Map<string, Need | undefined>(
      runs.map(({ runId }) => [originOfRun(runId), undefined]),
    );
    const topic = this.#jobs?.name ?? "";
    const note = (record: Letter, own: string | undefined, need: Need): void => {
      const first = parseFirstRecord(topic, record.text(REPLAY_FIRST_HEADER));
      const named = [JOB_TOKEN_HEADER, RECORD_ID_HEADER].map((header) => record.text(header));
      for (const id of [own, first && jobIdAt(first), ...named].filter((it) => it !== undefined)) {
        const known = needs.get(id);
        const isEarlier =
          need.by === "letter" && known?.by === "letter" && need.failedAtMs < known.failedAtMs;
        if (needs.has(id) && !isEarlier) {
          needs.set(id, need);
        }
      }
    };
    const unfinished = await this.#unfinished();
    for await (const { place, record } of this.#read(this.#letters, await this.#openLetters())) {
      const letter = new Letter(record);
      const need = { by: "letter", failedAtMs: record.timestamp, ...place } as const;
      note(letter, letter.place && jobIdAt(letter.place), need);
    }
    for (const { hasStarted, runId } of runs) {
      const need = { by: "delay", jobId: originOfRun(runId) } as const;
      if (!hasStarted && parseDelayedJobId(need.jobId) && (await this.lasts(need))) {
        needs.set(need.jobId, need);
      }
    }
    for await (const { place, record } of this.#read(this.#jobs, unfinished)) {
      const own = jobIdAt({ topic, ...place, timestamp: record.timestamp });
      note(new Letter(record), own, { by: "job", ...place });
    }
    return ({ runId }) => needs.get(originOfRun(runId));
  }

  /** Resolves to whether an earlier need still exists. That reads no log. */
  async lasts(need: Need): Promise<boolean> {
    const topic = (need.by === "letter" ? this.#letters : this.#jobs)?.name;
    if (topic === undefined) {
      return false;
    }
    if (need.by === "delay") {
      const question = { place: null, isRecordId: false, wantsNewest: true, withResult: false };
      const request = { groupId: topic, topic, jobId: need.jobId, ...question };
      return (
        (await askNode(this.#broker, this.#broker.nodeId, "findJob", request)).delayed !== null
      );
    }
    const open = await (need.by === "job" ? this.#unfinished() : this.#openLetters());
    return hasOffset(open(need.partition, need.offset + 1), need.offset);
  }

  async #unfinished(): Promise<Open> {
    const jobs = this.#jobs;
    const all = jobs ? await this.#requests.offsets(jobs.name) : [];
    const own = all.filter(({ topicId }) => topicId === jobs?.topicId);
    const positions = new Map(own.map((position) => [position.partition, position]));
    return (partition, end) => unfinishedRanges(positions.get(partition), end);
  }

  async #openLetters(): Promise<Open> {
    const marks = this.#letters && (await marksOf(this.#broker, this.#letters));
    return (partition, to) => rangesOutside(marks?.finished.get(partition) ?? [], { from: 0, to });
  }

  /** Yields the committed records among the open ones, up to the present ends. */
  async *#read(
    topic: TopicImage | undefined,
    open: Open,
  ): AsyncGenerator<{ place: Place; record: DecodedRecord }> {
    if (topic === undefined) {
      return;
    }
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
      for await (const record of recordsIn(log, open(partition, log.bounds.end), clock)) {
        yield { place: { partition, offset: record.offset }, record };
      }
    }
  }
}
