// The cluster on which a twin plays, and its moves to another one.

import { loadBackups } from "@millrace/broker";
import type { Simulation } from "@millrace/simulation";
import { SimObjectStore } from "@millrace/simulation";
import { Millrace } from "millrace";
import { punctualMachine } from "../everything/machines.js";
import { Site } from "../site.js";

const backups = await loadBackups();

export type Move = "restore" | "switch-over";

export class Stage {
  site!: Site;
  client!: Millrace;
  readonly #simulation: Simulation;
  readonly #store: SimObjectStore;

  private constructor(simulation: Simulation) {
    this.#simulation = simulation;
    this.#store = new SimObjectStore(simulation.node("bucket").runtime());
  }

  static async open(simulation: Simulation): Promise<Stage> {
    const stage = new Stage(simulation);
    stage.#enter(await stage.#start("first"));
    return stage;
  }

  async move(move: Move): Promise<void> {
    const old = this.site;
    await this.client.close();
    this.#enter(move === "restore" ? await this.#restore(old) : await this.#switchOver(old));
  }

  async #restore(old: Site): Promise<Site> {
    await old.admin.backups.create();
    const { clusterId } = await old.admin.describeCluster();
    old.retire();
    const runtime = this.#simulation.node("second-1").runtime();
    const backup = await backups.findBackup(this.#store, runtime, { clusterId });
    await backups.restoreBackup(backup, { runtime, path: "/data", nodeId: 1 });
    return await this.#start("second");
  }

  async #switchOver(old: Site): Promise<Site> {
    const next = await this.#start("second");
    await next.admin.mirrors.create("all", { from: old.address, topics: "*" });
    await next.caughtUp();
    await next.admin.mirrors.promote("all", { timeoutMs: 120_000 });
    old.retire();
    return next;
  }

  #enter(site: Site): void {
    const runtime = punctualMachine(this.#simulation, `${site.name}-user`).runtime();
    this.site = site;
    this.client = new Millrace({ runtime, bootstrap: site.host.urls });
  }

  #start(name: string): Promise<Site> {
    punctualMachine(this.#simulation, `${name}-1`);
    const broker = { "remote.storage.url": "s3://bucket/prod" };
    return Site.start(this.#simulation, name, { broker, objectStore: this.#store });
  }
}
