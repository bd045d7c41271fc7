// The parts of a round with `--all-features`: workloads on tiered topics, a mirror, backups and a hurried balancer.

import assert from "node:assert/strict";
import { appendFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import { type Admin, Millrace } from "millrace";
import { millraceProcess } from "../../support/cli/millrace.js";
import { BrokerProcess } from "../../support/process/broker-process.js";
import { tiered, tieredReadBytes, verifyBackup } from "../rig/object-store.js";
import { eventually, readCounts } from "../rig/reading.js";
import { topics, type Workload, workloads } from "../rig/workloads.js";
import { hurryBalancer, unbalance } from "../sim/cluster/balancing.js";
import { Standby } from "./standby.js";
import { chaosTopics, chaosWorkloads } from "./workloads.js";

const STEP_MS = 300;
/** No record arrives in these topics after the workloads' checks. */
const settledTopics = ["debits", "credits", "receipts", "hooks", "clicks"];

/** The times exceed all clock jumps of a round together. */
const config = {
  ...tiered,
  "retention.ms": "7d",
  "deduplication.window.ms": "7d",
  "message.timestamp.after.max.ms": "7d",
};

export class Features {
  /** The figures for the report, by name. */
  readonly counts = new Map<string, number>();
  readonly #bootstrap: readonly string[];
  readonly #store: string;
  readonly #failuresFile: string;
  readonly #admin: Admin;
  readonly #client: Millrace;
  readonly #workloads = new Map<string, Workload>();
  readonly #loops: Promise<void>[] = [];
  #standby: Standby | undefined;
  #isRunning = true;

  constructor(bootstrap: readonly string[], store: string, admin: Admin) {
    this.#bootstrap = bootstrap;
    this.#store = store;
    this.#failuresFile = join(store, "..", "failed-steps.log");
    this.#admin = admin;
    this.#client = new Millrace({ bootstrap, logger: silentLogger });
  }

  async start(standbyDirectory: string): Promise<void> {
    const [admin, client, bootstrap] = [this.#admin, this.#client, this.#bootstrap];
    const options = { partitions: 2, replicationFactor: 3, ifNotExists: true, config };
    await Promise.all(
      [...topics, ...chaosTopics].map((topic) => admin.createTopic(topic, options)),
    );
    await Promise.all(topics.map((topic) => unbalance(admin, topic)));
    this.#standby = await Standby.start(standbyDirectory);
    await this.#standby.mirror(bootstrap);
    await hurryBalancer(admin);
    for (const [name, start] of Object.entries({ ...workloads, ...chaosWorkloads })) {
      const workload = start({ client, admin, bootstrap, producer: client.producer() });
      this.#workloads.set(name, workload);
      this.#loops.push(this.#repeat(name, workload));
    }
  }

  /** Ends the workloads' steps and the balancer, so that the replicas can be compared. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await this.#admin.alterConfig("cluster", { set: { "balancer.enable": false } });
    await Promise.all(this.#loops);
  }

  /** Throws if a promise is broken. The brokers' clocks must be right. */
  async check(): Promise<void> {
    await Promise.all([...this.#workloads.values()].map((workload) => workload.check()));
    await this.#standby?.check(this.#client);
    this.#count("mirrors compared");
    for (const url of this.#bootstrap) {
      this.#count("tiered bytes read", await tieredReadBytes(url));
    }
    await eventually(() => this.#admin.backups.create());
    await verifyBackup(this.#store);
    this.#count("backups verified");
  }

  /** Throws unless a broker that is restored from the newest backup has the cluster's records. */
  async checkRestore(dataDirectory: string): Promise<void> {
    const restore = await millraceProcess(["restore", this.#store, "--data-dir", dataDirectory]);
    assert.equal(restore.code, 0, restore.stdout + restore.stderr);
    const broker = await BrokerProcess.start({ dataDirectory, logFile: `${dataDirectory}.log` });
    try {
      await using copy = new Millrace({ bootstrap: broker.url, logger: silentLogger });
      for (const topic of settledTopics) {
        assert.deepEqual(await readCounts(copy, topic), await readCounts(this.#client, topic));
      }
    } finally {
      await broker.kill();
    }
    this.#count("clusters restored");
  }

  async close(): Promise<void> {
    this.#isRunning = false;
    await this.#client.close({ timeoutMs: 0 });
    await this.#standby?.close();
  }

  async #repeat(name: string, workload: Workload): Promise<void> {
    for (let number = 0; this.#isRunning; number++) {
      // Faults make steps fail, and the workload notes what that leaves open.
      await workload.step(number).then(
        () => this.#count(name),
        (error: unknown) => {
          this.#count(`${name}, failed`);
          appendFileSync(this.#failuresFile, `${name}, step ${number}: ${String(error)}\n`);
        },
      );
      await sleep(STEP_MS);
    }
  }

  #count(name: string, by = 1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + by);
  }
}
