// A simulated cluster "prod" that makes backups in a simulated object store.

import { type Backup, loadBackups, type RestoreReport } from "@millrace/broker";
import { SimObjectStore, Simulation } from "@millrace/simulation";
import type { Planted } from "../../harnesses/sim/cluster/planted-bugs.js";
import { Site } from "../../harnesses/sim/site.js";

const backups = await loadBackups();

export interface WorldOptions {
  readonly seed?: number;
  readonly nodes?: number;
  readonly planted?: Planted;
  readonly broker?: Readonly<Record<string, string>>;
}

interface RestoreOptions {
  readonly topic?: string;
  readonly atMs?: number;
  readonly allowsDamage?: boolean;
  readonly nodes?: number;
  readonly clusterId?: string;
  /** The settings of the new brokers, which share the store. */
  readonly broker?: Readonly<Record<string, string>>;
}

/** Returns a store without faults that has the present objects of `store`. */
export function frozenCopy(simulation: Simulation, store: SimObjectStore): SimObjectStore {
  const frozen = new SimObjectStore(simulation.node("bucket").runtime());
  for (const [key, bytes] of store.objects) {
    frozen.objects.set(key, bytes);
  }
  return frozen;
}

/** Opens every backup in the store, oldest first. */
export async function openAll(simulation: Simulation, store: SimObjectStore): Promise<Backup[]> {
  const runtime = simulation.node("operator").runtime();
  const names = await backups.listSnapshots(store);
  return await Promise.all(
    names.map((name) =>
      backups.openBackup(new backups.Archive(store, name.cluster, runtime), name),
    ),
  );
}

export class World {
  readonly simulation: Simulation;
  readonly store: SimObjectStore;
  readonly prod: Site;
  #restores = 0;

  private constructor(simulation: Simulation, store: SimObjectStore, prod: Site) {
    this.simulation = simulation;
    this.store = store;
    this.prod = prod;
  }

  /** Runs a test's body in virtual time. */
  static run(body: (world: World) => Promise<void>, options: WorldOptions = {}): Promise<void> {
    const { nodes = 1, planted = {}, seed = 1 } = options;
    const simulation = new Simulation({ seed, maxVirtualMs: 36_000_000 });
    return simulation.run(async () => {
      const objectStore = new SimObjectStore(simulation.node("bucket").runtime());
      const broker = { "remote.storage.url": "s3://bucket/prod", ...options.broker };
      const prod = await Site.start(simulation, "prod", { nodes, broker, objectStore, planted });
      await body(new World(simulation, objectStore, prod));
    });
  }

  /** Returns the keys in the store that match. */
  keys(pattern: RegExp): string[] {
    return [...this.store.objects.keys()].filter((key) => pattern.test(key)).sort();
  }

  /** Returns the chunks and manifests of a topic. */
  async keysOf(topic: string, extension = "(log|manifest)"): Promise<string[]> {
    const { topicId } = await this.prod.admin.describeTopic(topic);
    return this.keys(new RegExp(`/${topicId}/.*\\.${extension}$`));
  }

  /** Opens every backup in the store, oldest first. */
  async all(store: SimObjectStore = this.store): Promise<Backup[]> {
    return await openAll(this.simulation, store);
  }

  /** Returns the damage in all backups, as of now. */
  async damage(): Promise<unknown[]> {
    const all = await this.all(frozenCopy(this.simulation, this.store));
    return (await Promise.all(all.map((backup) => backups.verifyBackup(backup)))).flat();
  }

  /** Restores onto new machines, and starts them. */
  async restore(options: RestoreOptions = {}): Promise<{ site: Site; report: RestoreReport }> {
    const name = `new${++this.#restores}`;
    const runtime = this.simulation.node(`${name}-1`).runtime();
    const backup = await backups.findBackup(this.store, runtime, options);
    const target = { runtime, path: "/data", nodeId: 1 };
    const report = await backups.restoreBackup(backup, { ...options, ...target });
    const { broker = {}, nodes = 1 } = options;
    const site = { nodes, broker, objectStore: this.store };
    return { report, site: await Site.start(this.simulation, name, site) };
  }

  async metrics(): Promise<string> {
    const { body } = await this.simulation.node("prometheus").request("http://prod-1:9092/metrics");
    return String(body);
  }

  get stalls(): string {
    return this.prod.host.hosts.flatMap(({ node }) => node?.health().stalls ?? []).join("\n");
  }
}

export const numbered = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, index) => `v${from + index}`);

export const valuesOf = (lines: readonly string[]): string[] =>
  lines.map((line) => line.split("=")[1] ?? "");
