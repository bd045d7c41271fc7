// Transactions that write one value to two topics. They stay open for a while, and some are aborted.

import { Transactions } from "@millrace/client-producer/transactions";
import type { Site } from "../../site.js";
import { SlowClient } from "../../site-writers.js";
import { countValues, demand } from "../guarantees.js";
import { Application, type Run } from "./application.js";

const TOPICS = ["debits", "credits"];

export class Transfers extends Application {
  #count = 0;

  override async check(site: Site): Promise<void> {
    const halves = [...(await site.records("debits")), ...(await site.records("credits"))];
    for (const [value, count] of countValues(halves)) {
      const isWhole = count === TOPICS.length || !this.checker.isCovered("debits", value);
      demand("A transaction is whole", isWhole, `${value} is in ${count} of two topics`);
    }
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    const transactions = new Transactions(new SlowClient({ runtime, bootstrap: site.address }));
    await this.repeat(signal, 400, () => {
      const value = `transfer-${this.#count++}`;
      const committed = transactions
        .run((tx) => TOPICS.forEach((topic) => void tx.send({ topic, key: value, value })))
        .then(() => undefined);
      return Promise.all(TOPICS.map((it) => this.checker.history(it).track({ value }, committed)));
    });
  }
}
