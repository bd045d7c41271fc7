// Two simulated clusters for the tests of mirrors. The source "eu" has the topic "orders".

import { loadMirrors } from "@millrace/broker";
import type { Logger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { brokerLog } from "../../harnesses/sim/cluster/broker-log.js";
import { Site, type SiteOptions } from "../../harnesses/sim/site.js";

export interface Sites {
  readonly simulation: Simulation;
  readonly eu: Site;
  readonly us: Site;
  /** The lines that the brokers of "us" have logged. */
  readonly log: readonly string[];
  /** Returns the page `/metrics` of the first broker of "us". */
  readonly metrics: () => Promise<string>;
}

/** Runs a test's body in virtual time. */
export async function withSites(
  body: (sites: Sites) => Promise<void>,
  options: { readonly eu?: SiteOptions; readonly us?: SiteOptions } = {},
): Promise<void> {
  await loadMirrors();
  const simulation = new Simulation({ seed: 1, maxVirtualMs: 36_000_000 });
  const log: string[] = [];
  const logger: Logger = brokerLog("us", (line) => log.push(line));
  await simulation.run(async () => {
    const eu = await Site.start(simulation, "eu", options.eu);
    const us = await Site.start(simulation, "us", { ...options.us, logger });
    await eu.admin.createTopic("orders", { partitions: 1 });
    const metrics = async (): Promise<string> =>
      String((await simulation.node("prometheus").request("http://us-1:9092/metrics")).body);
    await body({ simulation, eu, us, log, metrics });
  });
}

export const numbered = (count: number, from = 0): string[] =>
  Array.from({ length: count }, (_, index) => `v${from + index}`);
