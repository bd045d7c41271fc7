import { Injectable } from "@nestjs/common";
// biome-ignore lint/style/useImportType: NestJS injects by the class, which must exist at run time.
import { type ConsumerRecord, Millrace, type Producer } from "millrace";
import { GroupHandler } from "millrace/nestjs";
import { emails, indexing } from "./queues.js";

@Injectable()
export class Shop {
  readonly #client: Millrace;
  readonly #producer: Producer;

  constructor(client: Millrace) {
    this.#client = client;
    this.#producer = client.producer();
  }

  async onModuleInit(): Promise<void> {
    await this.#client.admin().createTopic("shop-orders", { ifNotExists: true });
    const digest = { to: "owner@example.com", subject: "the week's orders" };
    await this.#client.queue(emails).schedule("digest", { cron: "0 8 * * 1" }, digest);
  }

  async order(customer: string, item: string): Promise<void> {
    await this.#producer.send({ topic: "shop-orders", key: customer, value: item });
  }

  @GroupHandler(
    { group: "shop", topics: "shop-orders" },
    { retry: { attempts: 8 }, deadLetter: "shop-dead" },
  )
  async ordered(order: ConsumerRecord): Promise<void> {
    const customer = order.keyText() ?? "";
    // The id keeps a redelivered order from causing a second receipt.
    const id = `receipt-${order.partition}-${order.offset}`;
    await this.#client
      .queue(emails)
      .add({ to: customer, subject: `receipt for ${order.text()}` }, { id });
    await this.#client
      .queue(indexing)
      .add({ customer }, { id: customer, delayMs: "2s", replace: true });
  }
}
