// Runs brokers in virtual time, and scrapes them as Prometheus would. An alert waits for up to a quarter
// of an hour, which takes seconds here.

import { silentLogger } from "@millrace/runtime";
import { SimObjectStore, Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { type Flags, Machine } from "../sim/operator/machines.js";

export const SCRAPE_SECONDS = 30;

export interface Stage {
  readonly simulation: Simulation;
  readonly store: SimObjectStore;
  readonly machines: readonly Machine[];
  readonly client: Millrace;
  readonly nowMs: () => number;
  readonly minutes: (count: number) => Promise<void>;
  /** Starts a cluster of one broker, which is not scraped. */
  readonly startSource: () => Promise<{ readonly machine: Machine; readonly client: Millrace }>;
}

export interface Scene {
  readonly name: string;
  /** All alerts that fire at some time. Every other one must stay silent. */
  readonly fires: readonly string[];
  readonly brokers?: number;
  readonly flags?: Flags;
  play(stage: Stage): Promise<void>;
}

export interface Recording {
  readonly scrapeCount: number;
  /** The samples in promtool's notation, by series. */
  readonly series: ReadonlyMap<string, string>;
}

/** Returns the samples by series, with the labels that Prometheus adds. */
async function scrape(simulation: Simulation, machine: Machine): Promise<Map<string, string>> {
  const url = new URL("/metrics", machine.url.replace("ws", "http"));
  const response = await Promise.race([
    simulation
      .node("prometheus")
      .request(url.href)
      .catch(() => undefined),
    simulation.sleep(10_000),
  ]);
  const target = `job="millrace",instance="${url.host}"`;
  const samples = new Map([[`up{${target}}`, response ? "1" : "0"]]);
  const text = response ? String(response.body) : "";
  for (const [, name, labels, value = ""] of text.matchAll(
    /^(millrace_\w+)(?:\{(.*)\})? (\S+)$/gm,
  )) {
    // The broker has this figure from the operating system, which a simulated machine lacks.
    const own =
      name === "millrace_storage_free_bytes" ? String(machine.disk.availableBytes) : value;
    samples.set(`${name}{${labels ? `${labels},` : ""}${target}}`, own);
  }
  return samples;
}

export function record({ brokers = 1, flags = {}, play }: Scene): Promise<Recording> {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 7_200_000 });
  const store = new SimObjectStore(simulation.node("bucket").runtime());
  const runtime = { ...simulation.node("desk").runtime(), logger: silentLogger };
  const machines = Array.from(
    { length: brokers },
    (_, at) => new Machine(simulation, `b${at}`, store),
  );
  const urls = machines.map(({ url }) => url);
  const stage: Stage = {
    simulation,
    store,
    machines,
    client: new Millrace({ runtime, bootstrap: urls }),
    nowMs: () => runtime.clock.nowMs(),
    minutes: (count) => simulation.sleep(count * 60_000),
    async startSource() {
      const machine = new Machine(simulation, "source", store);
      await machine.start({}, [machine.url]);
      return { machine, client: new Millrace({ runtime, bootstrap: machine.url }) };
    },
  };
  return simulation.run(async () => {
    for (const [at, machine] of machines.entries()) {
      machine.disk.setCapacity(2 ** 36);
      await machine.start(flags, at === 0 ? urls.slice(0, 1) : urls);
    }
    // A scrape waits for the import of the backups' code, and virtual time does not.
    do {
      await simulation.sleep(20_000);
    } while ((await scrape(simulation, machines[0] as Machine)).size === 1);
    const scrapes: Map<string, string>[] = [];
    const played = play(stage).then(() => true);
    for (let isOver = false; !isOver;) {
      const next = simulation.sleep(SCRAPE_SECONDS * 1_000).then(() => false);
      const all = await Promise.all(machines.map((machine) => scrape(simulation, machine)));
      scrapes.push(new Map(all.flatMap((samples) => [...samples])));
      isOver = await Promise.race([played, next]);
    }
    const names = new Set(scrapes.flatMap((samples) => [...samples.keys()]));
    const samplesOf = (name: string): string =>
      scrapes
        .map((it, at) => it.get(name) ?? (scrapes[at - 1]?.has(name) ? "stale" : "_"))
        .join(" ");
    return {
      scrapeCount: scrapes.length,
      series: new Map(Array.from(names, (name) => [name, samplesOf(name)])),
    };
  });
}
