// A shop that uses a queue's retention, schedules, retries and limits together. One of its two workers
// of orders may run an earlier release.

import assert from "node:assert/strict";
import type { Simulation } from "@millrace/simulation";
import { defineQueue, type JobOf, json, Millrace } from "millrace";
import type { Code } from "../../../integration/releases/sample-cluster.js";
import { punctualMachine } from "../everything/machines.js";
import type { Site } from "../site.js";

export const RETENTION_MS = 3_000;
const ORDER_MS = 150;
const ROLLBACK_MS = 2_000;
const holding = { holdAfterTimeout: true, timeoutMs: 600_000 };

interface Order {
  readonly name: string;
  /** The job is postponed until the shop's last day. */
  readonly isTrial?: boolean;
}

const retry = { attempts: 2, backoffMs: () => 100 };
const orders = defineQueue("orders", {
  data: json<Order>(),
  keepUnfinished: true,
  retentionMs: RETENTION_MS,
  maxRunningPerKey: 1,
});
const prices = defineQueue("prices", { data: json<number>(), retry });
const mails = defineQueue("mails", { keepFailed: false, retry });
const syncs = defineQueue("syncs", { data: json<string>(), maxRunningPerKey: 1 });

export class Shop {
  /** The accepted orders that no handler has done. */
  readonly open = new Set<string>();
  /** The number of orders that the other release's worker has done. */
  doneByEarlier = 0;
  readonly #simulation: Simulation;
  readonly #earlier: Code;
  readonly #trialIds: string[] = [];
  /** The calls of handlers that have ended, by the order's name. */
  readonly #done = new Map<string, number>();
  #clients: Millrace[] = [];
  #site!: Site;
  #isLastDay = false;
  #names = 0;

  constructor(simulation: Simulation, earlier: Code) {
    this.#simulation = simulation;
    this.#earlier = earlier;
  }

  get #client(): Millrace {
    return this.#clients[0] as Millrace;
  }

  /** Starts two instances, which both set the schedules, and the other release's worker. */
  async start(site: Site): Promise<void> {
    this.#site = site;
    this.#clients = [0, 1].map(() => this.#connect(Millrace, site.host.urls));
    for (const client of this.#clients) {
      const queue = client.queue(orders);
      await queue.schedule("sweep", { everyMs: 500, unique: true, key: "shop" }, { name: "sweep" });
      await queue.schedule(
        "digest",
        { everyMs: "1d", immediately: true, key: "shop" },
        { name: "digest" },
      );
    }
    void this.#client.queue(orders).work((job) => this.#handle(job), holding);
    this.#startEarlierWorker(site.host.urls);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#clients.splice(0).map((client) => client.close()));
  }

  /** Adds a trial, and plain and delayed orders. */
  async takeOrders(): Promise<void> {
    const queue = this.#client.queue(orders);
    for (let count = 0; count < 12; count++) {
      const name = `order-${++this.#names}`;
      const isTrial = count === 0;
      const delay = count % 4 === 3 ? { delayMs: 4_000 } : {};
      this.open.add(name);
      await queue.add({ name, isTrial }, { id: name, key: `customer-${count % 3}`, ...delay });
      this.#trialIds.push(...(isTrial ? [name] : []));
    }
  }

  /** Uses every feature on the present cluster. @throws AssertionError */
  async check(): Promise<void> {
    await this.#checkSchedules();
    await Promise.all([this.#checkPrices(), this.#checkMails(), this.#checkSyncs()]);
    await this.#site.until(
      () => this.open.size === this.#trialIds.length,
      () => [...this.open],
    );
    for (const id of this.#trialIds) {
      assert.equal((await this.#client.queue(orders).job(id)).state, "retrying", id);
    }
  }

  /** Lets only the other release's worker finish all orders. */
  async lastDay(urls: readonly string[]): Promise<void> {
    this.#isLastDay = true;
    const queue = this.#startEarlierWorker(urls).queue(this.#earlier.sdk.defineQueue(orders.name));
    const sweeps = this.#done.get("sweep") ?? 0;
    for (const id of this.#trialIds) {
      await queue.retryNow(id);
    }
    await this.#site.until(
      () => this.open.size === 0,
      () => `lost: ${[...this.open]}`,
    );
    await this.#site.until(() => (this.#done.get("sweep") ?? 0) > sweeps);
    await this.stop();
  }

  async #checkSchedules(): Promise<void> {
    const queue = this.#client.queue(orders);
    const sweeps = this.#done.get("sweep") ?? 0;
    await this.#site.until(
      () => (this.#done.get("sweep") ?? 0) > sweeps && this.#done.has("digest"),
    );
    await queue.pause();
    await this.#simulation.sleep(2 * RETENTION_MS);
    const { jobs } = await queue.jobs({ state: "waiting" });
    await queue.resume();
    assert.equal(jobs.filter(({ data }) => data?.name === "sweep").length, 1, "waiting sweeps");
    assert.equal(this.#done.get("digest"), 1, "runs of the digest");
    assert.deepEqual(
      (await queue.schedules()).schedules.map(({ id }) => id),
      ["digest", "sweep"],
    );
    await assert.rejects(this.#site.admin.createPartitions(orders.name, 2), /is unique/);
  }

  /** The price 10 fails, and 12 succeeds. The old letter is neither retried nor lost. */
  async #checkPrices(): Promise<void> {
    const queue = this.#client.queue(prices);
    const id = `sku-${++this.#names}`;
    const written: number[] = [];
    let isDown = true;
    const worker = queue.worker();
    void worker.run(({ data }) =>
      isDown ? Promise.reject(new Error("down")) : written.push(data),
    );
    const reaches = (jobId: string, state: string): Promise<void> =>
      this.#site.until(async () => (await queue.job(jobId)).state === state);
    const before = (await queue.counts({ states: ["done"] })).done;
    await queue.add(10, { id, unique: true });
    await queue.add(7, { id: `${id}-other`, unique: true });
    await Promise.all([reaches(id, "failed"), reaches(`${id}-other`, "failed")]);
    isDown = false;
    await queue.add(12, { id, unique: true });
    await reaches(id, "done");
    assert.equal(await queue.retryFailed(), 1);
    await reaches(`${id}-other`, "done");
    await worker.close();
    assert.deepEqual(written, [12, 7]);
    assert.deepEqual(await queue.counts({ states: ["done", "failed"] }), {
      done: before + 2,
      failed: 1,
    });
    assert.equal(await queue.clear({ states: ["failed"], olderThanMs: "1h" }), 0);
    assert.equal(await queue.clear({ states: ["failed"], jobIds: [id] }), 1);
  }

  async #checkMails(): Promise<void> {
    const queue = this.#client.queue(mails);
    const seen: unknown[] = [];
    const worker = queue.worker();
    void worker.run(({ failedAttempts, isLastAttempt }) => {
      seen.push([failedAttempts, isLastAttempt]);
      throw new Error("no such address");
    });
    const { jobId } = await queue.add({});
    await this.#site.until(async () => (await queue.job(jobId)).state === "failed");
    await worker.close();
    assert.deepEqual(seen, [
      [0, false],
      [1, true],
    ]);
    assert.deepEqual(await queue.counts({ states: ["failed"] }), { failed: 0 });
  }

  async #checkSyncs(): Promise<void> {
    const queue = this.#client.queue(syncs);
    const events: string[] = [];
    const worker = queue.worker();
    const sync = async ({ data }: JobOf<string>): Promise<void> => {
      events.push(`${data} starts`);
      await this.#simulation.sleep(ROLLBACK_MS);
      events.push(`${data} ends`);
    };
    void worker.run(sync, { concurrency: 2, ...holding });
    const options = { id: "acme", key: "acme", unique: true };
    await queue.add("removed", options);
    await this.#site.until(() => events.length > 0);
    await queue.remove("acme");
    await queue.add("next", options);
    await this.#site.until(() => events.length === 4);
    await worker.close();
    assert.deepEqual(events, ["removed starts", "removed ends", "next starts", "next ends"]);
  }

  #connect(Client: typeof Millrace, bootstrap: readonly string[]): Millrace {
    const runtime = punctualMachine(this.#simulation, `shop${++this.#names}`).runtime();
    return new Client({ runtime, bootstrap });
  }

  #startEarlierWorker(urls: readonly string[]): Millrace {
    const { sdk } = this.#earlier;
    const client = this.#connect(sdk.Millrace, urls);
    this.#clients.push(client);
    void client
      .queue(sdk.defineQueue(orders.name, { data: sdk.json<Order>() }))
      .work(async (job) => {
        const before = this.open.size;
        await this.#handle(job);
        this.doneByEarlier += Number(this.open.size < before && !this.#isLastDay);
      });
    return client;
  }

  async #handle(job: JobOf<Order>): Promise<void> {
    const { isTrial, name } = job.data;
    if (isTrial === true && !this.#isLastDay) {
      await job.postpone({ delayMs: "10d" });
      return;
    }
    await this.#simulation.sleep(ORDER_MS);
    this.open.delete(name);
    this.#done.set(name, (this.#done.get(name) ?? 0) + 1);
  }
}
