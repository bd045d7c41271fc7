// Draws a service's orders, its operator's calls and its faults, with one restore or forced promotion among them.

import { readFileSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { type Outbox, outbox, schemaSql } from "@millrace/postgres";
import { isMillraceError } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { Prng } from "@millrace/simulation";
import { Millrace, type Queue } from "millrace";
import pg, { type PoolClient } from "pg";
import { type Evidence, judge, type OrderState } from "./judge.js";
import { Machines, MEMBERS } from "./machines.js";
import { mails, type Order, orders, type Part, pages, parts, TABLES } from "./program.js";

export interface ServiceOptions {
  readonly seed: number;
  readonly deeds: number;
  /** In seconds. */
  readonly patience: number;
}

/** The transactions of this tenant have a `search_path` with another outbox. */
const OWN_SCHEMA = "schema";
/** This tenant's jobs are cleared. */
const LEAVING = "leaving";
/** This tenant has the jobs that are too large. */
const HEAVY = "heavy";
const TENANTS = ["large", "large", "large", "small", HEAVY, LEAVING, OWN_SCHEMA];

class Scene implements AsyncDisposable {
  readonly problems = new Map<string, string>();
  readonly deeds = new Map<string, number>();
  readonly #machines: Machines;
  readonly #random: Prng;
  readonly #pool = new pg.Pool().on("error", () => undefined);
  #client!: Millrace;
  #box!: Outbox;
  #queue!: Queue<Order, Order>;
  #number = 0;

  constructor(machines: Machines, seed: number) {
    this.#machines = machines;
    this.#random = Prng.fromSeed(seed);
  }

  async play({ deeds, patience, seed }: ServiceOptions): Promise<Evidence> {
    const machines = this.#machines;
    writeFileSync(machines.ledger, "");
    await this.#pool.query(`${schemaSql} ${TABLES} create schema own;
      set local synchronous_commit = on; set local search_path to own; ${schemaSql}`);
    await machines.start();
    await this.#connect();
    await Promise.all(
      [orders, pages, mails].map((it) => this.#client.queue(it as typeof orders).ready()),
    );
    await this.#deploy();
    const since = new Date();
    const way = seed % 2 === 1 ? "restore" : "promote";
    await this.#act(deeds / 3);
    await machines.cut(way);
    await this.#act(deeds / 3);
    await this.#finishSome();
    await this.#client.close({ timeoutMs: 0 });
    await machines.lose();
    this.deeds.set(way, 1);
    await this.#connect();
    await this.#box.resend({ since });
    machines.version = this.#pick(["first", "mended"] as const);
    await this.#deploy();
    await this.#act(deeds / 3);
    return await this.#finish(performance.now() + patience * 1_000);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([this.#client?.close({ timeoutMs: 0 }), this.#pool.end()]);
  }

  async #connect(): Promise<void> {
    this.#client = new Millrace({ bootstrap: this.#machines.url, logger: silentLogger });
    this.#queue = this.#client.queue(orders);
    this.#box = outbox(this.#client, this.#pool);
    await this.#box.ready();
  }

  async #deploy(): Promise<void> {
    await Promise.all(MEMBERS.map((member) => this.#machines.startMember(member)));
  }

  async #act(count: number): Promise<void> {
    const machines = this.#machines;
    const calls: Record<string, () => unknown> = {
      approvals: () => this.#change("approved", 3),
      "a cancel": () => this.#change("cancelled", 1),
      "a withdrawn order": () => this.#place("withdrawn"),
      "a large order": () => this.#place("doomed"),
      "a cleared tenant": () => this.#queue.clear({ key: LEAVING }),
      "a paused tenant": () =>
        this.#queue[this.#pick(["pause", "resume"] as const)]({ key: "small" }),
      "a retry": () => this.#retry(),
    };
    const faults: Record<string, () => unknown> = {
      "a member crashes": () => machines.startMember(this.#pick(MEMBERS)),
      "a member freezes": () => machines.freeze(this.#pick(MEMBERS)),
      "the broker crashes": () => machines.crashBroker(),
      "PostgreSQL crashes": () => machines.crashPostgres(),
      "PostgreSQL is read-only": () => machines.makeReadOnly(),
      "PostgreSQL is silent": () => machines.silencePostgres(),
    };
    for (let round = 0; round < count; round++) {
      await this.#place("open");
      await sleep(this.#random.below(200));
      const [name, deed] = this.#pick(Object.entries(this.#pick([calls, calls, faults])));
      this.deeds.set(name, (this.deeds.get(name) ?? 0) + 1);
      await deed();
    }
  }

  /** Runs a request of the service. Its row in `orders` tells whether it has committed. */
  async #transact(work: (tx: PoolClient) => Promise<unknown>): Promise<void> {
    const tx = await this.#pool.connect().catch(() => undefined);
    tx?.on("error", () => undefined);
    try {
      await tx?.query("begin");
      await (tx && work(tx));
      await tx?.query("commit");
    } catch (error) {
      if (isMillraceError(error) && error.code !== "RECORD_TOO_LARGE") {
        throw error;
      }
    } finally {
      tx?.release(true);
    }
  }

  #place(given: OrderState): Promise<void> {
    const program = [...new Set([1, 2, 3].map(() => this.#pick(Object.keys(parts) as Part[])))];
    const tenant = given === "doomed" ? HEAVY : this.#pick(TENANTS);
    const data = { id: `order-${++this.#number}`, tenant, program };
    const padding = given === "doomed" && { padding: "x".repeat(1_200_000) };
    const state = tenant === LEAVING && given === "open" ? "doomed" : given;
    return this.#transact(async (tx) => {
      await tx.query(`set local search_path to ${tenant === OWN_SCHEMA ? "own, " : ""}public`);
      await tx.query("insert into orders values ($1, $2, $3)", [data.id, data, state]);
      await this.#box.add(tx, orders, { ...data, ...padding }, { id: data.id, key: tenant });
      if (state === "withdrawn") {
        await this.#box.remove(tx, orders, data.id);
      }
    });
  }

  /** Approves or cancels the newest open orders, whose rows may be unsent. */
  #change(state: "approved" | "cancelled", count: number | null): Promise<void> {
    return this.#transact(async (tx) => {
      const { rows } = await tx.query(
        `update orders set state = $1 where id in (
          select id from orders where state = 'open' order by length(id) desc, id desc limit $2) returning id`,
        [state, count],
      );
      for (const { id } of rows) {
        await (state === "approved"
          ? this.#box.notify(tx, orders, id, "answer", id)
          : this.#box.remove(tx, orders, id));
      }
    });
  }

  /** The operator does what each job's error advises. A job that only calls `once` has no reason to fail. */
  async #retry(): Promise<void> {
    for (const queue of [this.#client.queue(pages), this.#client.queue(mails)]) {
      for (const { error } of (await queue.jobs({ state: "failed" })).jobs) {
        this.problems.set("a fault of the database has failed a job", `${error}`);
        await queue.retryFailed();
      }
    }
    const { rows } = await this.#pool.query(
      "select id from orders where state in ('open', 'approved')",
    );
    for (const { error, jobId } of (await this.#queue.jobs({ state: "failed" })).jobs) {
      const from = /from: "(.+?)"/.exec(error ?? "")?.[1];
      if (rows.some(({ id }) => id === jobId)) {
        await this.#queue.retry(jobId, from === undefined ? {} : { from });
      }
    }
  }

  /** A loss proves little unless some of the lost jobs have run. */
  async #finishSome(): Promise<void> {
    await this.#change("approved", 3);
    for (let looks = 0; looks < 50; looks++) {
      await sleep(200);
      const { running, waiting } = await this.#queue.counts();
      if (running + waiting === 0) {
        return;
      }
    }
  }

  async #finish(endMs: number): Promise<Evidence> {
    const machines = this.#machines;
    if (machines.version !== "mended") {
      machines.version = "mended";
      await Promise.all([machines.startMember("worker-1"), machines.startMember("worker-2")]);
    }
    await this.#queue.resume({ key: "small" });
    for (;;) {
      await this.#change("approved", null);
      const evidence = await this.#evidence();
      const isOver =
        evidence.orders.every(({ state }) => state !== "open") && judge(evidence).next().done;
      if (isOver || performance.now() > endMs) {
        return evidence;
      }
      await this.#retry();
      await sleep(500);
    }
  }

  async #evidence(): Promise<Evidence> {
    const { rows } = await this.#pool.query("select * from orders");
    const jobs = await Promise.all(
      rows.map(async ({ id }) => [id, await this.#queue.job(id, { data: false })] as const),
    );
    const lines = readFileSync(this.#machines.ledger, "utf8").split("\n").slice(0, -1);
    return {
      orders: rows,
      jobs: new Map(jobs),
      charges: lines.map((line) => JSON.parse(line)),
      usage: (await this.#pool.query("select * from usage")).rows.map(({ subject }) => subject),
    };
  }

  #pick<T>(choices: readonly T[]): T {
    return choices[this.#random.below(choices.length)] as T;
  }
}

/** Resolves to each kind of broken promise, with an example. */
export async function playService(
  options: ServiceOptions,
): Promise<{ readonly problems: ReadonlyMap<string, string>; readonly summary: string }> {
  await using machines = new Machines();
  await using scene = new Scene(machines, options.seed);
  const evidence = await scene.play(options);
  const deaths = machines.deaths.map((log) => ["a process has ended by itself", log] as const);
  const deeds = Array.from(scene.deeds, ([name, count]) => `${name} (${count})`).join(", ");
  return {
    problems: new Map([...scene.problems, ...deaths, ...judge(evidence)]),
    summary: `${evidence.orders.length} orders, ${evidence.charges.length} charges and ${evidence.usage.length} rows, amid ${deeds}`,
  };
}
