// A queue with drawn workers, limits, load and trouble.

import { defineQueue, type Millrace } from "millrace";
import { missingAfterDrain, NAME, never, range, type Scene, type Service } from "./service.js";

const lines = {
  "all jobs fail": { kind: "failing-queue", text: /no successful job/ },
  "all jobs time out": { kind: "failing-queue", text: /no successful job/ },
  "all jobs fail finally": { kind: "failing-queue", text: /no successful job/ },
  "all jobs fail and leave nothing": { kind: "failing-queue", text: /no successful job/ },
  "all jobs hang": { kind: "long-jobs", text: /has been running/ },
  "workers leave": { kind: "stalled-group", text: /has no workers/ },
  "workers leave their retries": { kind: "failing-queue", text: /has no workers/ },
  "workers pause": { kind: "waiting-jobs", text: /paused themselves/ },
  "workers never run": { kind: "stalled-group", text: /makes no progress/ },
  "a job starves": { kind: "waiting-jobs", text: /waited for a worker/ },
};
type Trouble = keyof typeof lines;

const TROUBLE_FROM_MS = 20_000;
const HOUR_MS = 3_600_000;

function draw({ pick }: Scene) {
  const trouble = pick(undefined, pick(...(Object.keys(lines) as Trouble[])));
  const starves = trouble === "a job starves";
  const limit = starves
    ? "none"
    : pick(
        "none",
        "none",
        "maxRunning",
        "maxRunningPerKey",
        "rate",
        trouble ? "none" : "slow rate",
      );
  const isPrioritized = starves || pick(false, false, true);
  const workMs = trouble ? pick(300, 2_000) : pick(0, 2_000, 40_000, 600_000);
  const isBrisk = workMs <= 2_000 && limit !== "slow rate";
  return {
    trouble,
    limit,
    isPrioritized,
    workMs,
    partitions: isPrioritized || limit.startsWith("max") ? 1 : pick(1, 3),
    workers: pick(1, 2),
    concurrency: pick(1, 1, 4),
    backoffMs: trouble === "workers leave their retries" ? HOUR_MS : pick(1_000, 10_000, HOUR_MS),
    backlog: trouble ? 3 : pick(0, 5, 40),
    /** The habit of a sound service. */
    habit: trouble
      ? "none"
      : pick("none", isBrisk ? "some fail" : "none", "postpones", "delays", "is paused"),
  };
}

export class QueueService implements Service {
  readonly kind = "queue";
  readonly culprit = undefined;
  readonly plan: ReturnType<typeof draw>;
  troubledAtMs: number | undefined;
  readonly #scene: Scene;
  readonly #sent: string[] = [];
  readonly #handled = new Set<string>();
  readonly #clients: Millrace[] = [];
  #isSending = true;

  constructor(scene: Scene) {
    this.#scene = scene;
    this.plan = draw(scene);
  }

  get trouble(): Trouble | undefined {
    return this.plan.trouble;
  }

  get expected(): Service["expected"] {
    return this.trouble && lines[this.trouble];
  }

  /** Jobs wait for a worker only if the workers, and no limit, are too few for the load. */
  get notices(): readonly string[] {
    const { habit, workMs } = this.plan;
    return [
      ...(workMs >= 60_000 ? ["long-jobs"] : []),
      ...(workMs >= 40_000 && habit !== "is paused" ? ["waiting-jobs"] : []),
    ];
  }

  get handledCount(): number {
    return this.#handled.size;
  }

  async start(): Promise<void> {
    const { client, connect } = this.#scene;
    const { backlog, habit, workers } = this.plan;
    await this.#queueOf(client).ready();
    await Promise.all(range(backlog).map(() => this.#add()));
    this.#clients.push(...range(workers).map(connect));
    const running = this.#clients.map((each) => this.#work(each));
    void this.#keepSending();
    if (habit === "is paused") {
      await client.admin().queues.pause(NAME);
    }
    void this.#strike(running);
  }

  async mend(): Promise<readonly string[]> {
    const { client, simulation } = this.#scene;
    this.#isSending = false;
    await this.#closeWorkers();
    const queue = this.#queueOf(client);
    void queue.work(({ data }) => void this.#handled.add(String(data)), { concurrency: 8 });
    await simulation.sleep(10_000);
    await client.admin().queues.retryAll(NAME);
    await queue.retryFailed();
    return await missingAfterDrain(simulation, this.#sent, this.#handled);
  }

  #queueOf(client: Millrace) {
    const { backoffMs, isPrioritized, limit, partitions, trouble } = this.plan;
    const leavesNothing = trouble === "all jobs fail and leave nothing";
    const attempts = leavesNothing || trouble === "all jobs fail finally" ? 1 : 1_000;
    return client.queue(
      defineQueue<string>(NAME, {
        partitions,
        retry: { attempts, backoffMs, backoffMaxMs: backoffMs },
        ...(leavesNothing && { keepFailed: false }),
        ...(isPrioritized && { prioritized: true }),
        ...(limit === "maxRunning" && { maxRunning: 1 }),
        ...(limit === "maxRunningPerKey" && { maxRunningPerKey: 1 }),
        ...(limit.endsWith("rate") && { limit: limit === "rate" ? "1/s" : "1/90s" }),
      }),
    );
  }

  async #add(priority = this.#scene.pick(1, 2)): Promise<void> {
    const { client, pick } = this.#scene;
    const { habit, isPrioritized, limit } = this.plan;
    const data = `job-${this.#sent.length}`;
    this.#sent.push(data);
    await this.#queueOf(client).add(data, {
      ...(isPrioritized && { priority }),
      ...(limit === "maxRunningPerKey" && { key: pick("ada", "ada", "bob") }),
      ...(habit === "delays" && { delayMs: pick(150_000, HOUR_MS) }),
    });
  }

  async #keepSending(): Promise<void> {
    while (this.#isSending) {
      await this.#add();
      await this.#scene.simulation.sleep(10_000);
    }
  }

  #work(client: Millrace) {
    const { simulation } = this.#scene;
    const { concurrency, habit, trouble, workMs } = this.plan;
    const worker = this.#queueOf(client).worker();
    const running = worker.run(
      async (job) => {
        const number = Number(job.data.slice("job-".length));
        const isStruck = this.troubledAtMs !== undefined;
        if (isStruck && (trouble === "all jobs hang" || trouble === "all jobs time out")) {
          await never();
        }
        if (habit === "postpones" && number % 2 === 0) {
          return job.postpone({ delayMs: HOUR_MS });
        }
        if (isStruck && trouble === "a job starves") {
          // Each urgent job brings the next one.
          await (this.#isSending ? this.#add(1) : undefined);
          await simulation.sleep(8_000);
        }
        await simulation.sleep(isStruck && trouble === "all jobs fail finally" ? 25_000 : workMs);
        const fails =
          trouble?.startsWith("all jobs fail") || trouble === "workers leave their retries";
        if (
          (isStruck && fails) ||
          (habit === "some fail" && number % 4 === 1 && job.attempt === 1)
        ) {
          if (trouble === "all jobs fail and leave nothing") {
            // Its definition gives the job up, and no remedy has lost it.
            this.#handled.add(job.data);
          }
          throw new Error("503 Service Unavailable");
        }
        this.#handled.add(job.data);
      },
      {
        concurrency,
        ...(trouble === "all jobs time out" && { timeoutMs: 21_000, holdAfterTimeout: false }),
      },
    );
    running.catch(() => undefined);
    return worker;
  }

  async #strike(workers: readonly { pause(): void }[]): Promise<void> {
    const { connect, simulation } = this.#scene;
    const { concurrency, trouble } = this.plan;
    if (trouble === undefined) {
      return;
    }
    await simulation.sleep(TROUBLE_FROM_MS);
    this.troubledAtMs = simulation.nowMs;
    if (trouble === "workers pause") {
      for (const worker of workers) {
        worker.pause();
      }
    } else if (trouble === "a job starves") {
      await Promise.all(range(workers.length * concurrency + 2).map(() => this.#add(1)));
      await this.#add(9);
    } else if (trouble === "all jobs fail finally") {
      await Promise.all(range(100).map(() => this.#add()));
    } else if (trouble.startsWith("workers")) {
      if (trouble === "workers leave their retries") {
        await this.#add();
        this.#isSending = false;
        await simulation.sleep(20_000);
      }
      await this.#closeWorkers();
      if (trouble === "workers never run") {
        const client = connect();
        this.#clients.push(client);
        await client.consumer({ group: NAME, topics: NAME, mode: "queue" }).ready();
      }
    }
  }

  async #closeWorkers(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => client.close({ timeoutMs: 0 })));
  }
}
