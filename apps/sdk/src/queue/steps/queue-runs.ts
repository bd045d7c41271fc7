// The runs of one queue on one client: their keys, their notes, and the wake jobs that follow a note.

import type { CallOptions } from "@millrace/client-admin";
import { brokersNowMs, type ClusterClient } from "@millrace/client-core";
import type { KeyedTransaction, Transaction } from "@millrace/client-producer";
import { reasonOf, stepsTopicOf, wakeKeyOf } from "@millrace/protocol";
import {
  type AbortSignalLike,
  atMostEvery,
  type Clock,
  type IsDue,
  type Logger,
} from "@millrace/runtime";
import type { KeyLog } from "../../keys/key-log.js";
import type { TracedStep, Tracing } from "../../tracing.js";
import type { NoteRecord } from "./history.js";
import { RecentRuns } from "./recent-runs.js";
import { type RunFacts, RunReader, recordOf, type StepRecord, type WithValue } from "./run-log.js";

/** The calls of a client that steps need. */
export interface StepsClient {
  readonly cluster: ClusterClient;
  key(topic: string, key: string): KeyLog;
  transaction(callback: (transaction: KeyedTransaction) => Promise<unknown>): Promise<unknown>;
  /** Returns the queue of this one's wake jobs. */
  wakeQueue(queue: string): {
    ready(): Promise<void>;
    add(job: WakeJob, options: CallOptions & { readonly key: string | null }): Promise<unknown>;
  };
  readonly traceStep: Tracing["traceStep"];
}

const WARNING_INTERVAL_MS = 60_000;
const UNASKED_NAMES_MAX = 1_000;

/** All queues of a client share one bound. */
const recentRuns = new WeakMap<ClusterClient, RecentRuns>();

export interface WakeJob {
  readonly runId: string;
}

export class QueueRuns {
  readonly queue: string;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly #client: StepsClient;
  readonly #isWarningDue: IsDue;
  readonly #unasked = new Set<string>();

  constructor(client: StepsClient, queue: string) {
    this.#client = client;
    this.queue = queue;
    this.clock = client.cluster.runtime.clock;
    this.logger = client.cluster.runtime.logger;
    this.#isWarningDue = atMostEvery(this.clock, WARNING_INTERVAL_MS);
  }

  /** Deadlines follow the brokers' clock, as postponements do. */
  readonly nowMs = (): number => brokersNowMs(this.#client.cluster);

  /** Returns the runs of another queue on the same client. */
  of(queue: string): QueueRuns {
    return new QueueRuns(this.#client, queue);
  }

  keyOf(runId: string): KeyLog {
    return this.#client.key(stepsTopicOf(this.queue), runId);
  }

  read(runId: string): Promise<RunReader> {
    return new RunReader(this.keyOf(runId)).read();
  }

  /** Like `read`, for a run that is read again and again. The result must not be changed. */
  follow(runId: string): Promise<RunReader> {
    const { cluster } = this.#client;
    const recent = recentRuns.get(cluster) ?? new RecentRuns();
    recentRuns.set(cluster, recent);
    return recent.read(runId, this.keyOf(runId));
  }

  /** A name's first notification counts, and so does a child's first result. */
  note(
    runId: string,
    facts: RunFacts,
    note: WithValue<NoteRecord>,
    limits: {
      readonly signal?: AbortSignalLike | undefined;
      readonly timeoutMs?: number;
      readonly expect?: string;
    } = {},
  ): Promise<unknown> {
    const isResult = note.type === "child" && note.error === undefined;
    const appendId = isResult ? `child:${note.index}:${note.name}` : undefined;
    return this.keyOf(runId).append(recordOf(note, facts), {
      expect: "any",
      appendId,
      ...limits,
    });
  }

  /** @param key the key of the run's job */
  wake(
    runId: string,
    { key, signal }: CallOptions & { readonly key?: Uint8Array | null } = {},
  ): Promise<unknown> {
    return this.#client.wakeQueue(this.queue).add({ runId }, { key: wakeKeyOf(key), signal });
  }

  createWakeQueue(): Promise<void> {
    return this.#client.wakeQueue(this.queue).ready();
  }

  commit(
    key: KeyLog,
    record: StepRecord,
    expect: string,
    add: (transaction: Transaction) => Promise<unknown>,
  ): Promise<unknown> {
    return this.#client.transaction(async (transaction) => {
      transaction.append(key, record, { expect });
      await add(transaction);
    });
  }

  trace<T>(about: Omit<TracedStep, "queue">, work: () => T | PromiseLike<T>): T | PromiseLike<T> {
    return this.#client.traceStep?.(work, { ...about, queue: this.queue }) ?? work();
  }

  /** Logs each message once in a minute. */
  warn(message: string, error?: unknown): void {
    if (this.#isWarningDue(message)) {
      this.logger.warn(
        { queue: this.queue, ...(error !== undefined && { error: reasonOf(error) }) },
        message,
      );
    }
  }

  /** A deploy meets many runs, so each stored name is logged once. */
  warnOfUnasked(fields: Readonly<Record<"added" | "jobId" | "stored", string>>): void {
    if (this.#unasked.size >= UNASKED_NAMES_MAX) {
      this.#unasked.clear();
    }
    if (!this.#unasked.has(fields.stored)) {
      this.#unasked.add(fields.stored);
      this.logger.warn(
        { queue: this.queue, ...fields },
        `a job has made the new call ${JSON.stringify(fields.added)}, and has not asked for its stored ${JSON.stringify(fields.stored)}; if a deploy has renamed that, each job that had passed it does it again`,
      );
    }
  }
}
