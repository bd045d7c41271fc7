// Adds jobs in every way that a queue offers, waits for their results, and removes some of them. It
// reports to the ledger, and checks nothing itself.

import type { Simulation } from "@millrace/simulation";
import { isMillraceError, type Millrace } from "millrace";
import { answerOf } from "../ledger/answers.js";
import { type Books, behaviours, type JobData, type Reports } from "./fleet.js";

const KEYS = 3;
const PRIORITIES = [0, 1, 2, 500, 1_023];
const REMOVE_ONE_IN = 8;

export interface SentJob {
  readonly jobId: string;
  readonly isDelayed: boolean;
  readonly sentAtMs: number;
  readonly acknowledgedAtMs: number;
  /** When its removal began. */
  removedAtMs?: number;
}

export interface SendOptions {
  /** Ends the calls that are under way. */
  readonly signal?: AbortSignal;
  /** The job gets a priority. */
  readonly hasPriority?: boolean;
}

/**
 * A caller with a signal belongs to an application that moves between clusters. It stops, or learns
 * that its delayed job has left the old cluster. Neither is the job's outcome.
 */
const isNoAnswer = (error: unknown): boolean =>
  isMillraceError(error) &&
  (error.code === "ABORTED" ||
    (error.code === "UNKNOWN_JOB" && error.details["wasDelayed"] === true));

export class Sender {
  /** The jobs whose `add` was acknowledged, by name. */
  readonly jobs = new Map<string, SentJob>();
  readonly #simulation: Simulation;
  readonly #books: Books;
  readonly #prioritized: Reports;
  readonly #longMs: number;
  readonly #calls: Promise<unknown>[] = [];
  #count = 0;

  /** @param longMs every fourth job takes up to this much longer than three seconds; 0: none does */
  constructor(simulation: Simulation, books: Books, { longMs }: { readonly longMs: number }) {
    this.#simulation = simulation;
    this.#books = books;
    this.#prioritized = { ...books.definition, prioritized: true };
    this.#longMs = longMs;
  }

  /** The jobs that no user has tried to remove. */
  get kept(): string[] {
    return [...this.jobs].flatMap(([name, job]) => (job.removedAtMs === undefined ? name : []));
  }

  async add(client: Millrace, options: SendOptions = {}): Promise<void> {
    const { random } = this.#simulation;
    const { answers, runs } = this.#books;
    const data = this.#drawData(options);
    const sentAtMs = this.#simulation.nowMs;
    const delayMs = random.below(4) === 0 ? random.below(3_000) : undefined;
    const jobId = await this.#send(client, data, { ...options, delayMs });
    if (jobId === undefined) {
      // The job may exist or not.
      runs.forget(data.name);
      return;
    }
    const acknowledgedAtMs = this.#simulation.nowMs;
    const job = { jobId, isDelayed: delayMs !== undefined, sentAtMs, acknowledgedAtMs };
    this.jobs.set(data.name, job);
    runs.added(data.name);
    if (options.hasPriority && !job.isDelayed) {
      runs.ready(data.name);
    }
    answers.named(data.name, jobId);
    this.#calls.push(this.#ask(client, data.name, options.signal));
    if (random.below(REMOVE_ONE_IN) === 0) {
      this.#calls.push(this.#remove(client, data.name, job, options.signal));
    }
  }

  /** Resolves when every caller has its answer. */
  async whenIdle(): Promise<void> {
    await Promise.all(this.#calls.splice(0));
  }

  /** Asks for the results of these jobs once more. */
  async askAgain(client: Millrace, names = this.kept, signal?: AbortSignal): Promise<void> {
    await Promise.all(names.map((name) => this.#ask(client, name, signal)));
  }

  #drawData({ hasPriority }: SendOptions): JobData {
    const { random } = this.#simulation;
    const index = Math.max(0, random.below(2 * behaviours.length) - behaviours.length);
    const isLong = this.#longMs > 0 && random.below(4) === 0;
    return {
      name: `job-${this.#count++}`,
      behaviour: behaviours[index] ?? "succeeds",
      durationMs: isLong ? 3_000 + random.below(this.#longMs) : random.below(300),
      ...(hasPriority && { priority: PRIORITIES[random.below(PRIORITIES.length)] ?? 0 }),
    };
  }

  /** Resolves to the job's id; undefined if the `add` has failed. */
  async #send(
    client: Millrace,
    data: JobData,
    { delayMs, signal }: SendOptions & { readonly delayMs: number | undefined },
  ): Promise<string | undefined> {
    const { random } = this.#simulation;
    const { priority } = data;
    const queue = client.queue(priority === undefined ? this.#books.definition : this.#prioritized);
    const options = { key: `tenant-${random.below(KEYS)}`, delayMs, priority, signal };
    const named = { ...options, id: data.name };
    const ways = [
      () => queue.add(data, options),
      () => queue.add(data, named),
      () => client.transaction((transaction) => queue.add(data, { ...named, transaction })),
    ];
    const added = await ways[random.below(ways.length)]?.().catch(() => undefined);
    return added?.jobId;
  }

  async #ask(client: Millrace, name: string, signal: AbortSignal | undefined): Promise<void> {
    const { answers, definition } = this.#books;
    if (definition.result !== undefined) {
      const { jobId } = this.jobs.get(name) as SentJob;
      const result = client.queue(definition).result(jobId, { signal });
      if (signal === undefined || !(await result.then(() => false, isNoAnswer))) {
        answers.answered(name, await answerOf(result));
      }
    }
  }

  async #remove(client: Millrace, name: string, job: SentJob, signal?: AbortSignal): Promise<void> {
    const { answers, definition, runs } = this.#books;
    await this.#simulation.sleep(this.#simulation.random.below(1_500));
    job.removedAtMs = this.#simulation.nowMs;
    runs.removed(name, { isConfirmed: false });
    answers.removing(name);
    if (
      await client
        .queue(definition)
        .remove(job.jobId, { signal })
        .catch(() => false)
    ) {
      runs.removed(name, { isConfirmed: true });
    }
  }
}
