// An ordinary group on the orders and the debits, whose handler returns early on its signal, and a
// table of the settings.

import { Millrace, type RecordHandler, text } from "millrace";
import type { Site } from "../../site.js";
import { demand, demandSoon, difference } from "../guarantees.js";
import { Application, type Run } from "./application.js";

const TOPICS = ["orders", "debits"];
const SLOW_CALL_EVERY = 25;

export class Auditor extends Application {
  /** The topic of each value that the group has processed. */
  readonly #processed = new Map<string | null, string>();
  #table: Iterable<readonly [string, string]> = [];
  #isReady = false;

  override async check(site: Site): Promise<void> {
    const processed = [...this.#processed];
    for (const topic of TOPICS) {
      const stored = new Set((await site.records(topic)).map(({ value }) => value));
      for (const [value] of processed.filter(([, from]) => from === topic)) {
        const isCommitted =
          stored.has(value) || this.checker.history(topic).entry(value)?.absence === "lost";
        demand("Consumers read only committed records", isCommitted, `a group read ${value}`);
      }
      const skipped = [...stored].find((value) => !this.#processed.has(value));
      demandSoon("A group processes every record", !skipped, `${skipped} is not processed`);
    }
    const latest = new Map((await site.records("settings")).map(({ key, value }) => [key, value]));
    const lines = (rows: Iterable<readonly unknown[]>): string[] => Array.from(rows, String).sort();
    const found = difference(lines(this.#isReady ? this.#table : []), lines(latest));
    demandSoon("A table has the latest value of each key", found === "", found);
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    const client = new Millrace({ runtime, bootstrap: site.host.urls });
    const table = client.table("settings", { value: text() });
    [this.#table, this.#isReady] = [table, false];
    const consumer = client.consumer({ group: "audit", topics: TOPICS, from: "earliest" });
    let callCount = 0;
    const audit: RecordHandler = async (record, context) => {
      // Now and then a call outlasts the time limit, and leaves its work to the retry.
      if (++callCount % SLOW_CALL_EVERY === 0 && context.attempt === 1) {
        await new Promise((stop) => context.signal.addEventListener("abort", stop));
        return;
      }
      this.#processed.set(record.text(), record.topic);
    };
    await Promise.all([
      table.ready().then(() => {
        this.#isReady = true;
      }),
      consumer.run(audit, { signal, timeoutMs: 100, retry: { attempts: 100, backoffMs: 10 } }),
    ]);
    await consumer.close();
  }
}
