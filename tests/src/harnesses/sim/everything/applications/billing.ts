// A transactional group. Each order becomes an invoice with a delayed reminder, or a dead letter.

import { ClusterClient } from "@millrace/client-core";
import type { Site } from "../../site.js";
import { Services } from "../../transactions/services.js";
import { countValues, demand, demandSoon, type Guarantee } from "../guarantees.js";
import { Application, type Run } from "./application.js";

type Counts = ReadonlyMap<string | null, number>;

export class Billing extends Application {
  override async check(site: Site): Promise<void> {
    const orders = countValues(await site.records("orders"));
    // A reminder is read before its invoice, which it follows.
    const reminders = countValues(await site.records("reminders"));
    const invoices = await site.records("invoices");
    const results = countValues([...invoices, ...(await site.records("orders-dead"))]);
    this.#compare("A group processes every record", results, orders);
    this.#compare("A delayed record arrives once", reminders, countValues(invoices));
  }

  protected async run({ signal, site }: Run): Promise<void> {
    const services = new Services({
      simulation: this.simulation,
      bootstrap: site.host.urls,
      Client: ClusterClient,
      reminderDelayMs: 1_500,
    });
    await this.repeat(signal, 200, () =>
      demand("A group processes every record", !services.problem, `${services.problem}`),
    );
    await services.stop();
  }

  #compare(guarantee: Guarantee, found: Counts, expected: Counts): void {
    const values = [...found.keys(), ...expected.keys()];
    for (const value of values.filter((it) => this.checker.isCovered("orders", it))) {
      const [count = 0, wanted = 0] = [found.get(value), expected.get(value)];
      const detail = `${value} has ${count} results, not ${wanted}`;
      (count > wanted ? demand : demandSoon)(guarantee, count === wanted, detail);
    }
  }
}
