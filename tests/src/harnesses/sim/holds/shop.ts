// A service with a topic that groups read now and then, and a queue whose jobs wait, hang and fail. It
// knows which records each of them still needs.

import { isMillraceError } from "@millrace/protocol";
import type { Simulation } from "@millrace/simulation";
import { defineQueue, json, type Millrace } from "millrace";
import type { Site } from "../site.js";

const UNREAD_DAYS_MAX = 45;
const PADDING = "x".repeat(40_000);
export const GROUPS = ["export", "audit", "search"];

type Fate = "done" | "failed" | "stuck";
const mails = defineQueue("mails", { data: json<{ fate: Fate; padding: string }>() });

interface Order {
  readonly partition: number;
  readonly offset: number;
  readonly day: number;
}

export function demand(isSo: boolean, problem: string): void {
  if (!isSo) {
    throw new Error(problem);
  }
}

export class Shop {
  day = 0;
  /** Whether a disk has been tight, so that any hold of a group may have ended. */
  wasTight = false;
  readonly seen = new Map<string, number>();
  readonly #simulation: Simulation;
  readonly #site: Site;
  readonly #client: Millrace;
  readonly #orders: Order[] = [];
  /** The orders that each group has not read. A group is here once it has run. */
  readonly #unread = new Map<string, Set<Order>>();
  readonly #unfinished = new Set<string>();
  readonly #failed = new Set<string>();
  #jobCount = 0;

  constructor(simulation: Simulation, site: Site, client: Millrace) {
    this.#simulation = simulation;
    this.#site = site;
    this.#client = client;
  }

  get storedCount(): number {
    return this.#orders.length + this.#jobCount;
  }

  async open(): Promise<void> {
    await this.#site.admin.createTopic("orders", { partitions: 2 });
    await this.#client.queue(mails).ready();
  }

  note(event: string): void {
    this.seen.set(event, (this.seen.get(event) ?? 0) + 1);
  }

  /** A transaction leaves a marker behind its records, which no group needs. */
  async sendOrders(count: number, isTransactional: boolean): Promise<void> {
    const partition = this.#simulation.random.below(2);
    const records = Array.from({ length: count }, () => ({
      topic: "orders",
      partition,
      value: PADDING,
    }));
    const from = (await this.#site.endOffsets("orders"))[partition] ?? 0;
    if (isTransactional) {
      await this.#client.transaction((transaction) => {
        for (const record of records) {
          transaction.send(record);
        }
      });
    } else {
      await this.#client.producer().send(records);
    }
    for (const stored of await this.#site.records("orders")) {
      if (stored.partition === partition && stored.offset >= from) {
        const order = { partition, offset: stored.offset, day: this.day };
        this.#orders.push(order);
        for (const unread of this.#unread.values()) {
          unread.add(order);
        }
      }
    }
  }

  /** Resolves to the remedy that a failed run prints. */
  async runGroup(group: string): Promise<string | undefined> {
    const lost = await this.#lostBy(group);
    const consumer = this.#client.consumer({ group, topics: "orders" });
    const read = new Set<string>();
    const note = ({ offset, partition }: Omit<Order, "day">): unknown =>
      read.add(`${partition}@${offset}`);
    const error = await consumer
      .runBatches((records) => void records.map(note), { until: "end" })
      .then(
        () => undefined,
        (thrown: unknown) => thrown,
      );
    await consumer.close();
    if (isMillraceError(error) && error.code === "OFFSET_OUT_OF_RANGE") {
      demand(lost.length > 0, `${group} fails, and has lost nothing: ${error.message}`);
      this.note("a run fails");
      for (const order of lost) {
        this.#unread.get(group)?.delete(order);
      }
      return (
        /millrace (groups reset-offsets .*--to earliest)/.exec(error.message)?.[1] ?? error.message
      );
    }
    demand(error === undefined, `${group} fails: ${String(error)}`);
    const missed = [...(this.#unread.get(group) ?? [])].filter(
      ({ offset, partition }) => !read.has(`${partition}@${offset}`),
    );
    demand(missed.length === 0, `${group} succeeds without ${JSON.stringify(missed[0])}`);
    this.#unread.set(group, new Set());
    return undefined;
  }

  async addJobs(fates: readonly Fate[]): Promise<void> {
    for (const fate of fates) {
      const id = `job-${++this.#jobCount}`;
      await this.#client.queue(mails).add({ fate, padding: PADDING }, { id });
      this.#unfinished.add(id);
    }
  }

  /** @param isMended whether every job succeeds */
  async work(isMended: boolean): Promise<void> {
    const worker = this.#client.queue(mails).worker();
    void worker.run((job) => {
      const {
        data: { fate },
        id = "",
      } = job;
      if (fate === "stuck" && !isMended) {
        return job.postpone({ delayMs: "1h" });
      }
      this.#unfinished.delete(id);
      this.#failed.delete(id);
      if (fate === "failed" && !isMended) {
        this.#failed.add(id);
        return job.reject(new Error("the provider is down"));
      }
      return undefined;
    });
    await this.#simulation.sleep(15_000);
    await worker.close();
  }

  /** Finishes all work. Every job that has waited or failed must still be there. */
  async finishJobs(): Promise<void> {
    for (const id of this.#failed) {
      await this.#client.queue(mails).retry(id);
    }
    await this.work(true);
    const left = [...this.#unfinished, ...this.#failed];
    demand(left.length === 0, `these jobs were deleted: ${left.join(", ")}`);
  }

  /** No record that a group needs is deleted, unless a bound has ended its hold. */
  async check(): Promise<void> {
    for (const group of this.#unread.keys()) {
      const [oldest] = await this.#lostBy(group);
      const age = this.day - (oldest?.day ?? this.day);
      demand(
        oldest === undefined || this.wasTight || age >= UNREAD_DAYS_MAX,
        `${group} has lost ${JSON.stringify(oldest)} after ${age} days`,
      );
      const [first] = this.#unread.get(group) ?? [];
      if (oldest !== undefined) {
        this.note(age >= UNREAD_DAYS_MAX ? "a hold ends by age" : "a hold gives way");
      } else if (first !== undefined && this.day - first.day > 7) {
        this.note("a group holds");
      }
    }
  }

  async #lostBy(group: string): Promise<Order[]> {
    await this.#site.endOffsets("orders");
    const starts = await this.#site.admin.listOffsets("orders", "earliest");
    return [...(this.#unread.get(group) ?? [])].filter(
      ({ offset, partition }) => offset < (starts[partition]?.offset ?? 0),
    );
  }
}
