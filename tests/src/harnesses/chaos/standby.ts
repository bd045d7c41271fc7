// A broker without faults, which mirrors topics of the cluster.

import assert from "node:assert/strict";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { eventually, readCounts } from "../rig/reading.js";

/** The pattern of the mirror matches these. */
const topics = ["debits", "credits", "receipts"];

export class Standby {
  readonly #broker: BrokerProcess;
  readonly #client: Millrace;

  private constructor(broker: BrokerProcess) {
    this.#broker = broker;
    this.#client = new Millrace({ bootstrap: broker.url, logger: silentLogger });
  }

  static async start(dataDirectory: string): Promise<Standby> {
    return new Standby(
      await BrokerProcess.start({ dataDirectory, logFile: `${dataDirectory}.log` }),
    );
  }

  async mirror(from: readonly string[]): Promise<void> {
    await this.#client.admin().mirrors.create("standby", { from: from.join(), topics: "*ts" });
  }

  /** Throws unless the mirror gets exactly the source's committed records. */
  async check(source: Millrace): Promise<void> {
    for (const topic of topics) {
      await eventually(async () =>
        assert.deepEqual(await readCounts(this.#client, topic), await readCounts(source, topic)),
      );
    }
  }

  async close(): Promise<void> {
    await this.#client.close({ timeoutMs: 0 });
    await this.#broker.kill();
  }
}
