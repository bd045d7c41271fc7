// A stream application that counts the orders by key. Its stores outlive each run, as files do.

import { isMillraceError } from "@millrace/protocol";
import { memoryStore, type StateStore, type StoreProvider, Streams } from "@millrace/streams";
import { resetApplication } from "@millrace/streams/internal";
import { Millrace, text } from "millrace";
import type { Site } from "../../site.js";
import { demand, demandSoon } from "../guarantees.js";
import { Application, type Run } from "./application.js";

export const COUNTS = "counts";
const GUARANTEE = "A stream application counts each record once";

export class Counts extends Application {
  /** The time of the last reset, which deleted the application's topics; 0: none. */
  resetAtMs = 0;
  readonly #files = new Map<string, StateStore>();
  readonly #store: StoreProvider = {
    open: (identity) => {
      const name = `${identity.changelogId}-${identity.partition}`;
      const store = this.#files.get(name) ?? memoryStore().open(identity);
      store.close = () => undefined;
      this.#files.set(name, store);
      return store;
    },
  };

  override async check(site: Site): Promise<void> {
    const [orders, totals] = [await site.records("orders"), await site.records("totals")];
    // A disaster can repeat outputs, and so does a reset.
    const isExact = this.checker.tornAtMs === 0;
    for (const key of new Set(orders.map((order) => order.key))) {
      const expected = orders.filter((order) => order.key === key).length;
      const counts = totals.filter((it) => it.key === key).map(({ value }) => Number(value));
      const latest = counts.at(-1) ?? 0;
      const isRising = counts.every((count, at) => count > (counts[at - 1] ?? 0));
      demand(GUARANTEE, isRising || !isExact, `the counts of ${key} are ${counts.join()}`);
      const detail = `${expected} orders of ${key} are counted as ${latest}`;
      (isExact && latest > expected ? demand : demandSoon)(GUARANTEE, latest === expected, detail);
    }
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    const client = new Millrace({ runtime, bootstrap: site.host.urls });
    while (!signal.aborted) {
      const app = new Streams({
        client,
        name: COUNTS,
        store: this.#store,
        commitIntervalMs: 1_000,
        sessionTimeoutMs: 6_000,
      });
      app
        .stream("orders", { value: text() })
        .keyBy("by-key", ({ key }) => key ?? "")
        .count("orders")
        .updates()
        .to("totals");
      await app.run({ signal }).catch((error: unknown) => this.#reset(site, error));
    }
  }

  /** The application may refuse to run once after each disaster. */
  async #reset(site: Site, error: unknown): Promise<void> {
    const isRefusal = isMillraceError(error) && error.code === "OFFSET_OUT_OF_RANGE";
    demand(GUARANTEE, isRefusal && this.checker.tornAtMs > this.resetAtMs, `it ended: ${error}`);
    this.resetAtMs = this.simulation.nowMs;
    await this.checker.eventually(() =>
      resetApplication(site.client, COUNTS).catch((cause: unknown) =>
        demandSoon(GUARANTEE, false, `the reset fails: ${cause}`),
      ),
    );
  }
}
