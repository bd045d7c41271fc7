// The real brokers of a harness, with their directory and their clients.

import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import {
  ClusterProcesses,
  type ClusterProcessesOptions,
} from "../../support/process/cluster-processes.js";
import { until } from "../../support/process/until.js";

const FORMATION_TIMEOUT_MS = 180_000;

export class Rig implements AsyncDisposable {
  readonly cluster: ClusterProcesses;
  readonly directory: string;
  /** The addresses of all brokers, with commas between them. */
  readonly url: string;
  /** For the harness's own steps and checks. */
  readonly client: Millrace;
  readonly #clients: Millrace[] = [];

  private constructor(cluster: ClusterProcesses, directory: string) {
    this.cluster = cluster;
    this.directory = directory;
    this.url = cluster.urls.join();
    this.client = this.connect();
  }

  static async start(options: ClusterProcessesOptions): Promise<Rig> {
    return new Rig(await ClusterProcesses.start(options), options.directory);
  }

  /** Starts one broker that joins no cluster. It keeps its port when it restarts. */
  static standalone(directory: string, flags: readonly string[] = []): Promise<Rig> {
    return Rig.start({ brokers: 1, directory, arguments: flags, isStandalone: true });
  }

  /** Returns a further client with the default options. It ends with the rig. */
  connect(): Millrace {
    const client = new Millrace({ bootstrap: this.cluster.urls, logger: silentLogger });
    this.#clients.push(client);
    return client;
  }

  /** Until then, the loss of one broker can stop the cluster. */
  untilAllVote(): Promise<void> {
    const { quorum } = this.client.admin();
    return until(
      "all brokers to become voters",
      async () => (await quorum.describe()).voters.length >= this.cluster.urls.length,
      { pollMs: 50, timeoutMs: FORMATION_TIMEOUT_MS },
    );
  }

  /** Kills the brokers. The clients do not wait for their open calls. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.killAll();
    await Promise.allSettled(this.#clients.map((client) => client.close({ timeoutMs: 0 })));
  }
}
