// Stream applications on a simulated cluster, in virtual time.

import { AbortSource } from "@millrace/client-core";
import { Simulation } from "@millrace/simulation";
import { Streams, type StreamsOptions } from "@millrace/streams";
import { Millrace } from "millrace";
import { brokerLog } from "../../harnesses/sim/cluster/broker-log.js";
import { Site, type SiteOptions } from "../../harnesses/sim/site.js";

export interface Run {
  readonly app: Streams;
  /** Ends the run, and returns its error if it had one. */
  stop(): Promise<unknown>;
}

export class SimulatedApps {
  readonly simulation: Simulation;
  readonly site: Site;
  readonly client: Millrace;
  /** The lines that the applications have logged. */
  readonly log: string[] = [];
  #machines = 0;

  private constructor(simulation: Simulation, site: Site) {
    this.simulation = simulation;
    this.site = site;
    this.client = this.#connect();
  }

  /** @param topics the partition count of each topic beside "out" */
  static run(
    topics: Readonly<Record<string, number>>,
    body: (apps: SimulatedApps) => Promise<void>,
    options: SiteOptions = {},
  ): Promise<void> {
    const simulation = new Simulation({ seed: 1, maxVirtualMs: 36_000_000 });
    return simulation.run(async () => {
      const site = await Site.start(simulation, "site", options);
      for (const [name, partitions] of Object.entries({ out: 1, ...topics })) {
        await site.admin.createTopic(name, { partitions });
      }
      await body(new SimulatedApps(simulation, site));
    });
  }

  /** Starts a process of the application "app". */
  start(build: (app: Streams) => void, options: Partial<StreamsOptions> = {}): Run {
    const client = this.#connect();
    const app = new Streams({ client, name: "app", commitIntervalMs: 500, ...options });
    build(app);
    const stopping = new AbortSource();
    const ended = app.run({ signal: stopping.signal }).catch((error: unknown) => error);
    const stop = async (): Promise<unknown> => {
      stopping.abort("the test stops it");
      const error = await ended;
      await client.close();
      return error;
    };
    return { app, stop };
  }

  /** Runs a process for ten seconds. */
  async runOnce(build: (app: Streams) => void, options: Partial<StreamsOptions> = {}) {
    const { app, stop } = this.start(build, options);
    await this.simulation.sleep(10_000);
    return { error: await stop(), health: app.health() };
  }

  async output(topic = "out"): Promise<unknown[]> {
    return (await this.site.records(topic)).map(({ value }) => JSON.parse(value ?? "null"));
  }

  #connect(): Millrace {
    const logger = brokerLog("app", (line) => this.log.push(line));
    const runtime = { ...this.simulation.node(`app-${this.#machines++}`).runtime(), logger };
    return new Millrace({ runtime, bootstrap: this.site.host.urls });
  }
}
