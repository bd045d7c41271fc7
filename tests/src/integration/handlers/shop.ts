// A simulated broker with the topic "orders", and the processes of an application that reads it.

import { createNodeRuntime } from "@millrace/runtime/node";
import { Simulation } from "@millrace/simulation";
import { Millrace, type MillraceOptions } from "millrace";
import { punctualMachine } from "../../harnesses/sim/everything/machines.js";
import { UserProcess } from "../../harnesses/sim/handlers/user-process.js";
import { Site } from "../../harnesses/sim/site.js";

/** A process, with the options for a client that runs in it. */
export interface App {
  readonly process: UserProcess;
  readonly options: MillraceOptions;
}

export class Shop {
  readonly simulation: Simulation;
  readonly site: Site;
  #appCount = 0;

  constructor(simulation: Simulation, site: Site) {
    this.simulation = simulation;
    this.site = site;
  }

  /** The values of the records are the numbers from 0, in turn over the partitions. */
  static async run(
    { partitions = 1, records }: { readonly records: number; readonly partitions?: number },
    test: (shop: Shop) => Promise<void>,
  ): Promise<void> {
    const simulation = new Simulation({ seed: 1, maxVirtualMs: 900_000 });
    await simulation.run(async () => {
      const shop = new Shop(simulation, await Site.start(simulation, "eu"));
      await shop.site.admin.createTopics(
        ["orders", "invoices"].map((name) => ({
          name,
          partitions,
          config: { "retention.ms": "7d" },
        })),
      );
      await using client = new Millrace(shop.app().options);
      await client.producer().send(
        Array.from({ length: records }, (_, n) => ({
          topic: "orders",
          partition: n % partitions,
          key: `${n}`,
          value: `${n}`,
        })),
      );
      await test(shop);
    });
  }

  /** Starts a process that has Node's async contexts. */
  app(options: Partial<MillraceOptions> = {}): App {
    const machine = punctualMachine(this.simulation, `app-${++this.#appCount}`);
    const process = new UserProcess(machine, { contexts: createNodeRuntime().contexts });
    const { runtime } = process;
    return {
      process,
      options: { bootstrap: this.site.host.urls, runtime, logger: runtime.logger, ...options },
    };
  }

  until(condition: () => unknown): Promise<void> {
    return this.site.until(condition);
  }

  sleep(durationMs: number): Promise<void> {
    return this.simulation.sleep(durationMs);
  }
}
