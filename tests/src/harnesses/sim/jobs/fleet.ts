// The workers of a defined queue, as an application would run them. They report their runs to the
// ledger, and check nothing themselves.

import type { Clock } from "@millrace/runtime";
import type { SimNode, Simulation } from "@millrace/simulation";
import {
  defineQueue,
  type JobHandler,
  type JobOf,
  json,
  Millrace,
  type QueueDefinition,
} from "millrace";
import type { Answers } from "../ledger/answers.js";
import type { RunOutcome, Runs } from "../ledger/runs.js";

export const ATTEMPTS = 3;

export const behaviours = [
  "succeeds",
  "fails once",
  "always fails",
  "rejects",
  "always releases",
  "meets bad data once",
] as const;

export interface JobData {
  readonly name: string;
  readonly behaviour: (typeof behaviours)[number];
  readonly durationMs: number;
  /** The priority that its sender gave it. */
  readonly priority?: number;
}

export type Reports = QueueDefinition<JobData, JobData, string>;

export const reportsWith = (options: {
  hasResults?: boolean;
  maxRunningPerKey?: number | undefined;
  prioritized?: true | undefined;
}): Reports =>
  defineQueue("reports", {
    data: json<JobData>(),
    result: options.hasResults === true ? json<string>() : undefined,
    retry: { attempts: ATTEMPTS, backoffMs: 300 },
    maxRunningPerKey: options.maxRunningPerKey,
    prioritized: options.prioritized,
  });

export const reports = reportsWith({});

/** The queue's definition, and the two books of the ledger. */
export interface Books {
  readonly definition: Reports;
  readonly runs: Runs;
  readonly answers: Answers;
}

/** Returns the handler of a worker. Each of its successful runs returns a value of its own. */
export function handlerOf(
  { answers, definition, runs }: Books,
  { client, clock, worker }: { client: Millrace; clock: Clock; worker: string },
): JobHandler<JobData, string> {
  return async (job, { attempt, signal }) => {
    const { durationMs, name, priority } = job.data;
    const key = definition.maxRunningPerKey ? (job.keyText() ?? undefined) : undefined;
    const notes = runs.started(name, { worker, attempt, key, priority });
    answers.named(name, job.jobId);
    signal.addEventListener("abort", () => notes.aborted());
    job.progress({ name });
    await clock.sleep(durationMs);
    let outcome: RunOutcome = "failed";
    try {
      outcome = await finish(job, client);
    } finally {
      notes.ended(outcome);
      if (outcome !== "succeeded") {
        answers.failed(name);
      }
    }
    if (outcome !== "succeeded") {
      return await (outcome === "rejected"
        ? job.reject(new Error("declined"))
        : job.release({ delayMs: 200 }));
    }
    const value = `${name} by ${worker} at ${clock.monotonicMs()}`;
    answers.returned(name, value);
    return value;
  };
}

interface Worker {
  readonly machine: SimNode;
  readonly client: Millrace;
  readonly concurrency: number;
}

/** Returns the run's outcome; a failure by an error is thrown. */
async function finish(job: JobOf<JobData, string>, client: Millrace): Promise<RunOutcome> {
  const { behaviour } = job.data;
  if (behaviour === "always fails" || (behaviour === "fails once" && job.attempt === 1)) {
    throw new Error("the service is down");
  }
  if (behaviour === "meets bad data once" && job.attempt === 1) {
    await client.queue(reports).add({ ...job.data, durationMs: Number.NaN });
  }
  return behaviour === "rejects"
    ? "rejected"
    : behaviour === "always releases"
      ? "failed"
      : "succeeded";
}

export class Fleet {
  /** The error that has ended a worker. */
  problem: string | undefined;
  readonly #simulation: Simulation;
  readonly #bootstrap: readonly string[];
  readonly #books: Books;
  readonly #workers: Worker[] = [];
  #count = 0;

  constructor(simulation: Simulation, bootstrap: readonly string[], books: Books) {
    this.#simulation = simulation;
    this.#bootstrap = bootstrap;
    this.#books = books;
  }

  get machines(): SimNode[] {
    return this.#workers.map(({ machine }) => machine);
  }

  /** Small workers are often busy with all their handlers, and large ones always have a fetch. */
  start(concurrency = this.#simulation.random.below(2) === 0 ? 2 : 12): void {
    const machine = this.#simulation.node(`worker-${this.#count++}`);
    const runtime = machine.runtime();
    const client = new Millrace({ runtime, bootstrap: this.#bootstrap });
    this.#workers.push({ machine, client, concurrency });
    const handler = handlerOf(this.#books, { client, clock: runtime.clock, worker: machine.name });
    client
      .queue(this.#books.definition)
      .work(handler, { concurrency })
      .catch((error: unknown) => {
        this.problem ??= `${machine.name} ended: ${String(error)}`;
      });
  }

  /** Replaces each worker: the new one starts, and the old one shuts down gracefully. */
  async deploy(): Promise<void> {
    const stopping: Promise<void>[] = [];
    for (const worker of this.#workers.splice(0)) {
      this.start();
      stopping.push(stop(worker));
      await this.#simulation.sleep(this.#simulation.random.below(1_000));
    }
    await Promise.all(stopping);
  }

  killOne(): void {
    const [worker] = this.#workers.splice(this.#simulation.random.below(this.#workers.length), 1);
    if (worker !== undefined) {
      worker.machine.crash();
      this.#books.runs.died(worker.machine.name);
      this.start(worker.concurrency);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.#workers.splice(0).map(stop));
  }
}

async function stop({ client, machine }: Worker): Promise<void> {
  await client.close({ timeoutMs: 60_000 });
  machine.crash();
}
