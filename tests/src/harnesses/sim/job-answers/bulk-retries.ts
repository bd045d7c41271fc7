// A second queue, whose unique and debounced ids are used again and again while an operator retries all
// failures. Its model is a number for each id: the version of its data, which a retry must not turn back.

import { REPLAY_ORIGIN_HEADER } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import type { Simulation } from "@millrace/simulation";
import { defineQueue, type JobOf, json, Millrace } from "millrace";
import { Client } from "millrace/internal";
import { punctualMachine } from "../everything/machines.js";
import type { Site } from "../site.js";

export const RETRY_BUG = "retry-overlooks-newer-jobs";

const ADDS_PER_ID = 8;
const FINAL_RETRIES = 4;

interface Price {
  readonly id: string;
  readonly version: number;
}

interface PriceRun extends Price {
  readonly offset: number;
  readonly isRetry: boolean;
  readonly isDone: boolean;
}

const prices = defineQueue("prices", { data: json<Price>(), retry: { attempts: 1 } });

/** The planted bug: a retry also sends the jobs that newer ones supersede. */
function overlookNewerJobs(client: Millrace): void {
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  cluster.request = (target, api, body, options) =>
    request(target, api, api === "settleLetters" ? { ...body, withHeld: true } : body, options);
}

export class BulkRetries {
  readonly #simulation: Simulation;
  readonly #hasBug: boolean;
  readonly #runs: PriceRun[] = [];
  #versions = 0;
  /** The last version that each id has accepted. */
  readonly #accepted = new Map<string, number>();
  #running: Promise<unknown> | undefined;
  #isRunning = false;
  #isMended = false;
  #names = 0;

  constructor(simulation: Simulation, bug: string | undefined) {
    this.#simulation = simulation;
    this.#hasBug = bug === RETRY_BUG;
  }

  start(site: Site): void {
    this.#isRunning = true;
    this.#running = this.#withWorker(site, (client) =>
      Promise.all([this.#send(client, true), this.#send(client, false), this.#operate(client)]),
    );
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#running;
  }

  /** Mends the target, retries what is left, and returns the faults in words. */
  async judge(site: Site): Promise<string[]> {
    this.#isMended = true;
    const outlived = new Set<number>();
    await this.#withWorker(site, async (client) => {
      const queue = client.queue(prices);
      for (let round = 0; round < FINAL_RETRIES; round++) {
        await site.until(async () => Object.values(await queue.counts()).every((it) => it === 0));
        await queue.retryFailed();
      }
      // A letter stays open once a trim has deleted the records behind its job's first one.
      const [earliest] = await client.admin().listOffsets(prices.name, "earliest");
      const start = earliest?.offset ?? 0;
      for (const { record } of (await client.deadLetters(`${prices.name}-dead`)).open) {
        const { version } = record.json() as Price;
        if (this.#runs.some((run) => run.version === version && run.offset + 1 < start)) {
          outlived.add(version);
        }
      }
    });
    const lost = [...this.#accepted].filter(
      ([id, version]) =>
        !outlived.has(version) &&
        !this.#runs.some((it) => it.id === id && it.version >= version && it.isDone),
    );
    return [
      ...lost.map(([id, version]) => `no retry has run version ${version}, the newest of ${id}`),
      ...this.#runs.filter(({ isRetry }) => isRetry).flatMap((run) => this.#overwrites(run)),
    ];
  }

  #overwrites(retry: PriceRun): string[] {
    const { id, offset, version } = retry;
    const own = this.#runs.filter((run) => run.id === id);
    // A record whose lock was lost can succeed once, and still end as failed.
    const isDone = (run: PriceRun): boolean =>
      own.every((it) => it.offset !== run.offset || it.isDone);
    return own
      .filter((run) => run.version > version && run.offset < offset && isDone(run))
      .map(
        (newer) =>
          `a bulk retry ran version ${version} of ${id} at offset ${offset}, after version ${newer.version} at ${newer.offset}`,
      );
  }

  async #withWorker(site: Site, use: (client: Millrace) => Promise<unknown>): Promise<void> {
    const client = new Millrace({
      runtime: punctualMachine(this.#simulation, `shop${++this.#names}`).runtime(),
      bootstrap: site.host.urls,
      logger: silentLogger,
    });
    if (this.#hasBug) {
      overlookNewerJobs(client);
    }
    const working = client.queue(prices).work((job) => this.#handle(job), { concurrency: 4 });
    await use(client);
    await Promise.all([client.close(), working]);
  }

  async #handle(job: JobOf<Price>): Promise<void> {
    const { random } = this.#simulation;
    const isDone = this.#isMended || random.below(2) === 0;
    const isRetry = job.headers.some(({ key }) => key === REPLAY_ORIGIN_HEADER);
    this.#runs.push({ ...job.data, offset: job.offset, isRetry, isDone });
    await this.#simulation.sleep(random.below(3) * 100);
    if (!isDone) {
      throw new Error("the target is down");
    }
  }

  /** One sender has an id at a time, so versions reach the queue in their order. An add in doubt ends the id. */
  async #send(client: Millrace, isUnique: boolean): Promise<void> {
    const { random } = this.#simulation;
    while (this.#isRunning) {
      const id = `sku${++this.#names}`;
      for (let left = ADDS_PER_ID; left > 0 && this.#isRunning; left--) {
        const version = this.#versions++;
        const delayMs = 1 + random.below(2) * 300;
        const options = isUnique ? { id, unique: true } : { id, delayMs, replace: true };
        const added = await client
          .queue(prices)
          .add({ id, version }, options)
          .catch(() => undefined);
        if (added === undefined) {
          left = 0;
        } else if (added.duplicate !== true) {
          this.#accepted.set(id, version);
        }
        await this.#simulation.sleep(random.below(1_200));
      }
    }
  }

  async #operate(client: Millrace): Promise<void> {
    const { random } = this.#simulation;
    const trim = async (): Promise<void> => {
      const [{ startOffset: beforeOffset = 0 } = {}] = await client
        .admin()
        .describeQueue(prices.name);
      await client.admin().deleteRecords(prices.name, [{ partition: 0, beforeOffset }]);
    };
    while (this.#isRunning) {
      const jobIds = random.below(3) === 0 ? [...this.#accepted.keys()].slice(-2) : undefined;
      await client
        .queue(prices)
        .retryFailed(jobIds && { jobIds })
        .catch(() => undefined);
      if (random.below(10) === 0) {
        await trim().catch(() => undefined);
      }
      await this.#simulation.sleep(500 + random.below(2_500));
    }
  }
}
