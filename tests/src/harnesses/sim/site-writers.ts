// The applications of one site: a plain producer, and one whose transactions stay open for a while.

import { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import { Transactions } from "@millrace/client-producer/transactions";
import type { Simulation } from "@millrace/simulation";
import type { Site } from "./site.js";

export const TOPIC = "orders";
export const PARTITIONS = 2;

/** Delays the end of each transaction, and aborts some. */
export class SlowClient extends ClusterClient {
  override request: ClusterClient["request"] = async (target, api, body, options) => {
    const { clock, random } = this.runtime;
    if (api === "endTxn") {
      await clock.sleep(random.below(600));
      if (random.below(5) === 0) {
        const { producerEpoch, producerId } = body as { producerEpoch: number; producerId: number };
        await super.request("any", "abortTransaction", { producerId, producerEpoch });
      }
    }
    return await super.request(target, api, body, options);
  };
}

export class Writers {
  /** The values whose writes were acknowledged. Each begins with the writers' name. */
  readonly acknowledged: string[] = [];
  readonly #client: ClusterClient;
  readonly #loops: Promise<void>[];
  #isOver = false;

  constructor(simulation: Simulation, site: Site, name: string) {
    const { random } = simulation;
    const runtime = simulation.node(`${name}-writers`).runtime();
    this.#client = new SlowClient({ runtime, bootstrap: site.address });
    const producer = new Producer({ client: this.#client });
    const transactions = new Transactions(this.#client);
    let count = 0;
    const loop = async (send: (records: Parameters<Producer["send"]>[0][]) => Promise<unknown>) => {
      while (!this.#isOver) {
        const records = Array.from({ length: 1 + random.below(4) }, () => ({
          topic: TOPIC,
          partition: random.below(PARTITIONS),
          value: `${name}-${count++}`,
        }));
        // A refused write is expected: faults abort transactions, and a promotion blocks the topic.
        await send(records).then(
          () => this.acknowledged.push(...records.map(({ value }) => value)),
          () => undefined,
        );
        await simulation.sleep(random.below(300));
      }
    };
    this.#loops = [
      loop((records) => Promise.all(records.map((record) => producer.send(record)))),
      loop((records) =>
        transactions.run((tx) => records.forEach((record) => void tx.send(record))),
      ),
    ];
  }

  async stop(): Promise<void> {
    this.#isOver = true;
    await Promise.all(this.#loops);
    await this.#client.close();
  }
}
