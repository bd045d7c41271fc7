// A shop made of the guides' examples, and an operator who types the commands of the manual.
//
// The group "billing" writes an invoice and adds a charge for each order, in one transaction. The queue
// "charges" passes each job's id to a payment provider, which charges once for each id.

import { readFileSync } from "node:fs";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { defineQueue, type Millrace } from "millrace";
import { expect } from "vitest";
import { millrace, type Result } from "../../support/cli/millrace.js";

const range = (from: number, to: number): number[] =>
  Array.from({ length: to - from }, (_, at) => from + at);

const ascending = (numbers: Iterable<number>): number[] => [...numbers].sort((a, b) => a - b);

/** Returns the command of a page that contains this text, without its comment. */
function printed(page: string, text: string): string {
  const content = readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), "utf8");
  const command = content.match(/millrace [^`#\n]+/g)?.find((it) => it.includes(text));
  if (command === undefined) {
    throw new Error(`${page} has no command with "${text}"`);
  }
  return command.trim();
}

export class Shop {
  readonly broker: TestBroker;
  /** The orders that billing cannot process. */
  badOrders: number[] = [];
  /** The provider charges, but its answers get lost. */
  isProviderSlow = false;
  /** The wait before a charge's second and last attempt. */
  backoffMs = 1;
  readonly #charged = new Map<string, number>();
  #service: { client: Millrace; ended: Promise<unknown> } | undefined;
  #orderCount = 0;

  /** The broker needs the topics `orders`, with two partitions, and `invoices`. */
  constructor(broker: TestBroker) {
    this.broker = broker;
  }

  static async open(config = {}): Promise<Shop> {
    const topics = [{ name: "orders", partitions: 2 }, "invoices"];
    return new Shop(await createTestBroker({ dataDirectory: "temporary", topics, config }));
  }

  /** Each order is a batch of its own. Resolves to their numbers. */
  async order(count: number, partition = 0): Promise<number[]> {
    await using client = this.broker.client();
    const producer = client.producer();
    const numbers = range(this.#orderCount, this.#orderCount + count);
    this.#orderCount += count;
    for (const it of numbers) {
      await producer.send({ topic: "orders", partition, key: `customer-${it}`, value: `${it}` });
    }
    return numbers;
  }

  start(options = { retry: { attempts: 1_000_000, backoffMs: 200 } }): void {
    const client = this.broker.client();
    const queue = client.queue(this.#charges());
    const billing = client.consumer({ group: "billing", topics: "orders", from: "earliest" }).run(
      async (order, transaction) => {
        if (this.badOrders.includes(Number(order.text()))) {
          throw new Error("no VAT id");
        }
        transaction.send({ topic: "invoices", key: order.key, value: order.value });
        await queue.add(order.json(), { transaction });
      },
      { transactional: true, concurrency: 8, orderBy: "key", ...options },
    );
    const charging = queue.work(({ data, jobId }) => {
      this.#charged.set(jobId, Number(data));
      if (this.isProviderSlow) {
        throw new Error("the provider's answer timed out");
      }
    });
    this.#service = { client, ended: Promise.all([billing, charging]) };
  }

  async stop(): Promise<void> {
    await this.#service?.client.close();
    await this.#service?.ended;
    this.#service = undefined;
  }

  /** Runs the page's command, with `names` in place of its example values. It confirms any question. */
  async type(
    text: string,
    { page = "operate/troubleshooting.md", names = {}, more = [] } = {},
  ): Promise<Result> {
    const all: Record<string, string> = {
      "/var/lib/millrace": this.broker.dataDirectory,
      ...names,
    };
    const words = printed(page, text)
      .split(/\s+/)
      .slice(1)
      .map((word) => all[word] ?? word);
    const env = { MILLRACE_BOOTSTRAP: this.broker.url };
    return await millrace([...words, ...more], { env, isTerminal: true, input: "y\n" });
  }

  async counts() {
    await using client = this.broker.client();
    const { delayed, failed, retrying, running, waiting } = await client
      .queue(this.#charges())
      .counts();
    return { failed, unfinished: delayed + retrying + running + waiting };
  }

  #charges() {
    const { backoffMs } = this;
    return defineQueue("charges", { retry: { attempts: 2, backoffMs, backoffMaxMs: backoffMs } });
  }

  async #books() {
    const invoices = (await this.broker.records("invoices")).map((record) => Number(record.text()));
    return { invoices: ascending(invoices), charges: ascending(this.#charged.values()) };
  }

  /** Waits until exactly these orders have one invoice and one charge each. */
  async hasServed(orders: readonly number[]): Promise<void> {
    const once = ascending(orders);
    await expect.poll(() => this.#books()).toEqual({ invoices: once, charges: once });
  }

  /** Checks the books after a last order in each partition, behind which no repeat can be under way. */
  async audit(orders: readonly number[]): Promise<void> {
    const all = [...orders, ...(await this.order(1, 0)), ...(await this.order(1, 1))];
    await this.hasServed(all);
    await expect.poll(() => this.counts()).toEqual({ failed: 0, unfinished: 0 });
    await this.stop();
    await this.hasServed(all);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.stop();
    await this.broker.close();
  }
}
