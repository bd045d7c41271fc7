// The programs that use the queue: their machines, clocks and logins, and the workers.

import { REPLAY_ORIGIN_HEADER } from "@millrace/protocol";
import type { Simulation } from "@millrace/simulation";
import {
  defineQueue,
  type JobHandler,
  type JobOf,
  json,
  Millrace,
  type QueueDefinition,
} from "millrace";
import { punctualMachine } from "../everything/machines.js";
import type { Site } from "../site.js";
import { History } from "./history.js";
import { BACKOFF_MS } from "./steps.js";

export const QUEUE = "reports";
export const ATTEMPTS = 2;
/** This user may add jobs and look at them, but lacks a worker's right on the group. */
export const CLERK = { username: "clerk", password: "correct horse battery" };

const SKEWS_MS = [0, 0, 4_000, -4_000, 1_500_000, -1_500_000];
const WORKERS = 2;
/** The callers share this many ids at a time, so that their calls meet. */
const HOT_IDS = 3;
const CALLS_PER_ID = 14;

export interface JobData {
  readonly name: string;
  readonly durationMs: number;
  readonly failures: number;
}

type Headers = JobOf<JobData>["headers"];

export class Application {
  readonly history = new History();
  readonly simulation: Simulation;
  readonly definition: QueueDefinition<JobData, JobData, string>;
  /** The ids that `add` has generated. */
  readonly generatedIds: string[] = [];
  /** The ids of the jobs that have failed, in that order. */
  readonly failedIds: string[] = [];
  /** The headers of the job that has started last, unless it is a retry. */
  lastHeaders: Headers = [];
  #workers: Millrace[] = [];
  #machines = 0;
  #jobs = 0;
  #draws = 0;

  constructor(simulation: Simulation, hasResults: boolean) {
    this.simulation = simulation;
    this.definition = defineQueue(QUEUE, {
      data: json<JobData>(),
      result: hasResults ? json<string>() : undefined,
      retry: { attempts: ATTEMPTS, backoffMs: () => BACKOFF_MS },
    });
  }

  pick<T>(list: readonly T[]): T {
    return list[this.simulation.random.below(list.length)] as T;
  }

  drawId(): string {
    const first = Math.floor(this.#draws++ / CALLS_PER_ID);
    return `id${first + this.simulation.random.below(HOT_IDS)}`;
  }

  drawJob(): JobData {
    return {
      name: `#${++this.#jobs}`,
      durationMs: this.pick([0, 0, 30, 400, 1_500]),
      failures: this.pick([0, 0, 0, 1, ATTEMPTS, ATTEMPTS]),
    };
  }

  /** Returns a client on a new machine, whose clock may be wrong. */
  connect(site: Site, auth?: typeof CLERK): { client: Millrace; name: string } {
    const skewMs = this.pick(SKEWS_MS);
    const machine = punctualMachine(
      this.simulation,
      `${auth?.username ?? "app"}${++this.#machines}`,
    );
    machine.clock.jump(skewMs);
    const client = new Millrace({ runtime: machine.runtime(), bootstrap: site.host.urls, auth });
    return { client, name: skewMs === 0 ? machine.name : `${machine.name} (${skewMs} ms off)` };
  }

  startWorkers(site: Site): void {
    this.#workers = Array.from({ length: WORKERS }, () => this.connect(site).client);
    for (const client of this.#workers) {
      client
        .queue(this.definition)
        .work((job) => this.#handle(job), { concurrency: 2 })
        .catch((error: unknown) => this.history.problems.push(`a worker ended: ${error}`));
    }
  }

  async stopWorkers(): Promise<void> {
    await Promise.all(this.#workers.splice(0).map((client) => client.close()));
  }

  async #handle(
    job: JobOf<JobData, string>,
  ): Promise<Awaited<ReturnType<JobHandler<JobData, string>>>> {
    const { attempt, data, headers, jobId } = job;
    const { durationMs, failures, name } = data;
    const fromMs = this.simulation.nowMs;
    const isRetry = headers.some(({ key }) => key === REPLAY_ORIGIN_HEADER);
    // A record with the headers of a failed retry counts as its correction.
    this.lastHeaders = isRetry ? this.lastHeaders : headers;
    await this.simulation.sleep(durationMs);
    const run = { name, jobId, fromMs, toMs: this.simulation.nowMs };
    if (attempt === 1 && failures > 0) {
      this.history.runs.push({ ...run, outcome: "retrying" });
      throw new Error(name);
    }
    const isMended = isRetry && job.offset % 2 === 0;
    const outcome = failures === ATTEMPTS && !isMended ? "failed" : "done";
    if (outcome === "failed") {
      this.failedIds.push(jobId);
    }
    this.history.runs.push({ ...run, outcome });
    // An interrupted attempt is not charged, so only a rejection is certain to be the last one.
    return outcome === "failed" ? await job.reject(new Error(name)) : name;
  }
}
