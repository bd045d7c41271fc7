// A further queue, whose jobs wait for longer than its retention, beside a unique schedule. Its model has
// two rules: every accepted job is done in the end, and a run is added only after the last one has ended.

import type { BrokerOptions } from "@millrace/broker";
import type { Simulation } from "@millrace/simulation";
import { SIMULATION_EPOCH_MS } from "@millrace/simulation";
import { defineQueue, type JobOf, json, Millrace, type Queue } from "millrace";
import { withMethod } from "../cluster/planted-bugs.js";
import { punctualMachine } from "../everything/machines.js";
import type { Site } from "../site.js";

export const SCHEDULE_BUG = "unique-schedule-overlooks-its-run";
export const RETENTION_BUG = "retention-overlooks-unfinished-jobs";

/** The brokers' settings, with which retention acts within a seed. */
export const quickRetention = { "log.retention.check.interval.ms": "1000" };

const RETENTION_MS = 2_000;
const EVERY_MS = 900;
const WAITS_MS = [0, 0, 0, 3_000, 9_000];
const RUN_DURATIONS_MS = [0, 1_500, 2_500];
const CLOCK_ERROR_MS = 20;

/** A job is done only from this time on. A run of the schedule has neither field. */
type Chore = { readonly name?: string; readonly notBeforeMs?: number };

const chores = defineQueue("chores", { data: json<Chore>(), keepUnfinished: true });

export function withChoreBug(parts: BrokerOptions, bug: string | undefined): BrokerOptions {
  const { logs, nodes } = parts;
  if (bug === RETENTION_BUG) {
    const apply: typeof logs.applyRetention = (nowMs, committedOffsetOf) =>
      logs.applyRetention(nowMs, committedOffsetOf);
    return { ...parts, logs: withMethod(logs, "applyRetention", apply) };
  }
  if (bug !== SCHEDULE_BUG || nodes === undefined) {
    return parts;
  }
  const request: typeof nodes.request = async (nodeId, api, body, options) => {
    const answer = await nodes.request(nodeId, api, body, options);
    return api === "findUnfinishedJobs"
      ? { ...answer, body: { ...answer.body, recordIds: [] } }
      : answer;
  };
  return { ...parts, nodes: withMethod(nodes, "request", request) };
}

export class Chores {
  readonly #simulation: Simulation;
  /** The accepted jobs that no handler has done. */
  readonly #open = new Set<string>();
  /** The first end of each run, by the time at which it reached the topic. */
  readonly #runEndsMs = new Map<number, number>();
  #running: Promise<unknown> | undefined;
  #isRunning = false;
  #names = 0;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  async create({ admin }: Site): Promise<void> {
    const config = { "retention.ms": RETENTION_MS, "segment.bytes": 1_024 };
    await admin.createTopic(chores.name, { partitions: 1, config });
  }

  start(site: Site): void {
    this.#isRunning = true;
    this.#running = this.#withWorker(site, (queue) => this.#send(queue));
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#running;
  }

  /** Lets the jobs and one more run finish, and returns the faults in words. */
  async judge(site: Site): Promise<string[]> {
    const problems: string[] = [];
    const lastMs = this.#simulation.nowMs;
    const note = (problem: string) => (): void => void problems.push(problem);
    await this.#withWorker(site, async (queue) => {
      await site
        .until(() => [...this.#runEndsMs.keys()].some((addedMs) => addedMs > lastMs))
        .catch(note("the unique schedule has stopped"));
      await queue.unschedule("sweep");
      await site.until(async () => Object.values(await queue.counts()).every((it) => it === 0));
      await site
        .until(
          async () => (await site.admin.describeTopic(chores.name)).partitions[0]?.sizeBytes === 0,
        )
        .catch(note("retention keeps the finished chores"));
    });
    const runs = [...this.#runEndsMs].sort(([one], [other]) => one - other);
    for (const [index, [addedMs]] of runs.entries()) {
      const [earlierMs, endMs = 0] = runs[index - 1] ?? [];
      if (addedMs < endMs - CLOCK_ERROR_MS) {
        problems.push(
          `a run was added at ${addedMs}, but that of ${earlierMs} ended only at ${endMs}`,
        );
      }
    }
    return [
      ...Array.from(this.#open, (name) => `${name} was accepted, and never done`),
      ...problems,
    ];
  }

  async #withWorker(site: Site, use: (queue: Queue<Chore>) => Promise<unknown>): Promise<void> {
    const runtime = punctualMachine(this.#simulation, `janitor${++this.#names}`).runtime();
    const client = new Millrace({ runtime, bootstrap: site.host.urls });
    const queue = client.queue(chores);
    const working = queue.work((job) => this.#handle(job), { concurrency: 4 });
    await use(queue);
    await Promise.all([client.close(), working]);
  }

  async #handle(job: JobOf<Chore>): Promise<void> {
    const simulation = this.#simulation;
    const { name, notBeforeMs = 0 } = job.data;
    if (name === undefined) {
      await simulation.sleep(this.#pick(RUN_DURATIONS_MS));
      const addedMs = job.timestamp - SIMULATION_EPOCH_MS;
      this.#runEndsMs.set(addedMs, this.#runEndsMs.get(addedMs) ?? simulation.nowMs);
    } else if (simulation.nowMs < notBeforeMs) {
      await job.postpone({ delayMs: Math.ceil(notBeforeMs - simulation.nowMs) });
    } else {
      this.#open.delete(name);
    }
  }

  /** Only the first start sets the schedule, so it has to outlast restores and switch-overs by itself. */
  async #send(queue: Queue<Chore>): Promise<void> {
    const simulation = this.#simulation;
    if (this.#names === 1) {
      await queue.schedule("sweep", { everyMs: EVERY_MS, unique: true, immediately: true }, {});
    }
    while (this.#isRunning) {
      const name = `chore ${++this.#names}`;
      this.#open.add(name);
      await queue
        .add({ name, notBeforeMs: simulation.nowMs + this.#pick(WAITS_MS) })
        .catch(() => this.#open.delete(name));
      await simulation.sleep(simulation.random.below(1_000));
    }
  }

  #pick(list: readonly number[]): number {
    return list[this.#simulation.random.below(list.length)] as number;
  }
}
