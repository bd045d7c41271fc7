// The active cluster, the standby that mirrors it, and their object store.

import { type Backup, loadBackups } from "@millrace/broker";
import type { Simulation } from "@millrace/simulation";
import { SimObjectStore } from "@millrace/simulation";
import { frozenCopy, openAll } from "../../../integration/backups/world.js";
import { hurryBalancer, reportingRemovals } from "../cluster/balancing.js";
import { brokerLog } from "../cluster/broker-log.js";
import type { Planted } from "../cluster/planted-bugs.js";
import { Site } from "../site.js";
import type { Context } from "./applications/application.js";
import { demand, demandSoon } from "./guarantees.js";
import { punctualMachine } from "./machines.js";
import { OldRelease } from "./old-release.js";

const backups = await loadBackups();

export const MIRROR = "all";

const CLOCK_ERROR_MS = 2;

const broker = {
  "remote.storage.url": "s3://bucket/prod",
  "remote.storage.backup.interval.ms": "4000",
  "remote.storage.backup.retention.ms": "15000",
  "remote.storage.chunk.bytes": "2048",
  "log.retention.check.interval.ms": "2000",
  "log.cleaner.backoff.ms": "2000",
  "group.share.record.lock.duration.ms": "3000",
};

export class Clusters {
  active!: Site;
  standby!: Site;
  readonly store: SimObjectStore;
  /** The release of the first cluster, until its upgrade. */
  readonly oldRelease = new OldRelease();
  /** The moves that lowered the number of in-sync replicas. */
  readonly unsafeMoves: string[] = [];
  readonly #context: Context;
  readonly #simulation: Simulation;
  readonly #planted: Planted;
  /** The timestamp of the virtual time 0. */
  readonly #epochMs: number;
  #count = 0;

  constructor(context: Context, planted: Planted) {
    this.#context = context;
    this.#simulation = context.simulation;
    this.#planted = reportingRemovals(planted, ({ problem }) => {
      if (problem !== undefined) {
        this.unsafeMoves.push(problem);
      }
    });
    this.#epochMs = context.simulation.node("bucket").clock.nowMs();
    this.store = new SimObjectStore(context.simulation.node("bucket").runtime());
  }

  get both(): Site[] {
    return [this.active, this.standby];
  }

  async startActive(nodes: number, isOld: boolean): Promise<void> {
    const planted = isOld ? this.oldRelease.plant(this.#planted) : this.#planted;
    this.active = await this.#start("eu", nodes, planted);
    this.oldRelease.site = isOld ? this.active : undefined;
    if (nodes > 1 && !isOld) {
      await hurryBalancer(this.active.admin);
    }
  }

  async startStandby(nodes: number): Promise<void> {
    this.standby = await this.#start(`us${++this.#count}`, nodes);
    await this.standby.admin.mirrors.create(MIRROR, { from: this.active.address, topics: "*" });
  }

  /** Starts a further cluster, which no storm reaches. */
  startRegion(): Promise<Site> {
    return this.#start(`asia${++this.#count}`, 1);
  }

  /** Makes a complete backup of the active cluster, as an operator would: until it succeeds. */
  async backUp(): Promise<Backup> {
    const { admin } = this.active;
    let timeMs = 0;
    await this.#context.checker.eventually(async () => {
      const status = await admin.backups.create().catch(String);
      demandSoon("The cluster heals", typeof status !== "string", `no backup succeeds: ${status}`);
      timeMs = (typeof status !== "string" && status.timeMs) || 0;
    });
    const { clusterId } = await admin.describeCluster();
    const runtime = this.#simulation.node("operator").runtime();
    return await backups.findBackup(this.#frozenStore(), runtime, { clusterId, atMs: timeMs });
  }

  /** Returns the virtual time of a broker's timestamp. The clocks are right between the steps. */
  virtualMs(timeMs: number): number {
    return timeMs - this.#epochMs - CLOCK_ERROR_MS;
  }

  /** Restores a backup onto a new broker, and starts it. Only a whole cluster makes backups. */
  async restore(backup: Backup, topic?: string): Promise<Site> {
    const name = `restored${++this.#count}`;
    await this.#write(backup, `${name}-1`, topic);
    return topic === undefined ? this.#start(name, 1) : Site.start(this.#simulation, name);
  }

  /** Verifies every backup that the two clusters keep, and returns them. */
  async verifyBackups(): Promise<Backup[]> {
    const kept = [];
    const ids = await Promise.all(this.both.map(({ admin }) => admin.describeCluster()));
    const all = await openAll(this.#simulation, this.#frozenStore());
    for (const { clusterId } of ids) {
      kept.push(...all.filter(({ name }) => name.cluster === backups.clusterSegment(clusterId)));
    }
    for (const backup of kept) {
      const damage = await backups.verifyBackup(backup);
      const detail = `${backup.name.key}: ${JSON.stringify(damage[0])}`;
      demand("Every kept backup verifies and restores", damage.length === 0, detail);
    }
    return kept;
  }

  /** Restores one of the kept backups, without starting a broker on it. */
  async restoreAny(): Promise<void> {
    const kept = await this.verifyBackups();
    await this.#write(kept[this.#simulation.random.below(kept.length)] as Backup, "scratch");
  }

  #frozenStore(): SimObjectStore {
    const frozen = frozenCopy(this.#simulation, this.store);
    frozen.faults = { delayMaxMs: 0 };
    return frozen;
  }

  async #write(backup: Backup, machine: string, topic?: string): Promise<void> {
    const runtime = this.#simulation.node(machine).runtime();
    const options = { runtime, path: "/data", nodeId: 1, ...(topic && { topic }) };
    await backups
      .restoreBackup(backup, options)
      .catch((error: unknown) =>
        demand("Every kept backup verifies and restores", false, `${backup.name.key}: ${error}`),
      );
  }

  #start(name: string, nodes: number, planted = this.#planted): Promise<Site> {
    const { log } = this.#context;
    for (let number = 1; number <= nodes; number++) {
      const { disk } = punctualMachine(this.#simulation, `${name}-${number}`);
      if (this.#simulation.seed % 5 === 0) {
        disk.useWindowsRules();
      }
    }
    const logger = log && brokerLog(name, log);
    const options = { nodes, broker, planted, logger, objectStore: this.store };
    return Site.start(this.#simulation, name, options);
  }
}
