// A program that follows the guide on a bad day, in virtual time.

import { silentLogger } from "@millrace/runtime";
import {
  defineQueue,
  type JobHandler,
  type JobOf,
  type JobWorker,
  Millrace,
  type Queue,
  type QueueDefinition,
  type QueueOptions,
  type WorkOptions,
} from "millrace";
import type { Scene } from "../sdk/sdk-world.js";

export const days = ["behind a backlog", "after a crash", "with four instances"] as const;

const INSTANCES = 4;
/** The backlog has this many jobs of other users, and each takes a second. */
export const BACKLOG = 30;
const OTHER = "other";

export class Day {
  readonly isBacklog: boolean;
  readonly isCrash: boolean;
  readonly queue: Queue<unknown>;
  readonly client: Millrace;
  readonly sleep: Scene["sleep"];
  /** The data of each run that no crash has cut off, without the backlog. */
  readonly runs: unknown[] = [];
  /** The time of each of those runs. */
  readonly times: number[] = [];
  readonly workers: JobWorker<unknown>[] = [];
  /** The most handlers that have run at once. */
  mostRunning = 0;
  readonly #scene: Scene;
  readonly #definition: QueueDefinition;
  readonly #instances: Queue<unknown>[];
  #running = 0;
  #hasCrashed = false;

  constructor(kind: (typeof days)[number], scene: Scene, options: QueueOptions<unknown, unknown>) {
    this.isBacklog = kind === "behind a backlog";
    this.isCrash = kind === "after a crash";
    this.#scene = scene;
    this.#definition = defineQueue("jobs", options);
    this.client = scene.client;
    this.sleep = scene.sleep;
    this.queue = scene.client.queue(this.#definition);
    this.#instances = Array.from({ length: kind === "with four instances" ? INSTANCES : 1 }, () =>
      scene.connect().queue(this.#definition),
    );
  }

  get nowMs(): number {
    return this.#scene.world.simulation.nowMs;
  }

  /** Starts the instances, and fills the backlog. */
  async begin(): Promise<void> {
    await this.setUp((queue) => queue.ready());
    await this.addOthers(BACKLOG);
  }

  /** Adds jobs of other users, if this day has a backlog. */
  async addOthers(count: number): Promise<void> {
    const priority = this.#definition.prioritized ? 5 : undefined;
    await Promise.all(
      Array.from({ length: this.isBacklog ? count : 0 }, (_, at) =>
        this.queue.add(OTHER, { key: `user-${at}`, priority }),
      ),
    );
  }

  /** Runs the work in each instance: in three at once, and in the last one after them. */
  async setUp(work: (queue: Queue<unknown>) => unknown): Promise<unknown> {
    await Promise.all(this.#instances.slice(1).map(work));
    return await work(this.#instances[0] as Queue<unknown>);
  }

  /** Starts a worker in each instance. On the day of the crash, a worker first dies with the next job. */
  work(
    handler: JobHandler<unknown> = () => null,
    {
      listen,
      ...options
    }: WorkOptions & { readonly listen?: (worker: JobWorker<unknown>) => void } = {},
  ): void {
    const start = (): void => {
      for (const queue of this.#instances) {
        const worker = queue.worker();
        this.workers.push(worker);
        listen?.(worker);
        void worker.run((job, context) => this.#handle(job, () => handler(job, context)), options);
      }
    };
    if (this.isCrash && !this.#hasCrashed) {
      void this.#crash().then(start);
    } else {
      start();
    }
  }

  async until(condition: () => unknown): Promise<void> {
    for (const endMs = this.nowMs + 1_800_000; !(await condition()); await this.sleep(500)) {
      if (this.nowMs > endMs) {
        throw new Error(`still false, after the runs ${JSON.stringify(this.runs)}: ${condition}`);
      }
    }
  }

  /** Resolves to the runs, once no job is unfinished. */
  async drained(): Promise<unknown[]> {
    await this.until(async () => Object.values(await this.queue.counts()).every((it) => it === 0));
    return this.runs;
  }

  readonly state = async (id: string): Promise<string> => (await this.queue.job(id)).state;

  reaches(id: string, state: string): Promise<void> {
    return this.until(async () => (await this.state(id)) === state);
  }

  async #handle(job: JobOf<unknown>, handler: () => unknown): Promise<unknown> {
    this.mostRunning = Math.max(this.mostRunning, ++this.#running);
    try {
      if (job.data === OTHER) {
        return await this.sleep(1_000).then(() => OTHER);
      }
      this.runs.push(job.data);
      this.times.push(this.nowMs);
      return await handler();
    } finally {
      this.#running -= 1;
    }
  }

  async #crash(): Promise<void> {
    const { prod, simulation } = this.#scene.world;
    const machine = simulation.node("doomed");
    const options = { bootstrap: prod.host.urls, runtime: machine.runtime(), logger: silentLogger };
    this.#hasCrashed = true;
    await new Promise<void>((resolve) => {
      void new Millrace(options).queue(this.#definition).work(() => new Promise(() => resolve()));
    });
    await this.sleep(100);
    machine.crash();
  }
}
