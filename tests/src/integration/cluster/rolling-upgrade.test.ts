// Three brokers as processes, upgraded one after the other while programs send and read.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { METADATA_VERSION_MAX } from "@millrace/controller";
import { silentLogger } from "@millrace/runtime";
import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { ClusterProcesses } from "../../support/process/cluster-processes.js";
import { Application } from "./application.js";

const release = (name: string): { readonly NODE_OPTIONS: string } => ({
  NODE_OPTIONS: `--import=${fileURLToPath(new URL(`../../support/process/${name}.mjs`, import.meta.url))}`,
});
const olderMetadata = release("older-metadata");
const newerApis = release("newer-apis");
/** Nine starts of brokers, on a machine that does other things, too. */
const TIMEOUT_MS = 600_000;

it(
  "goes on while its brokers are upgraded one by one, and any may die when the cluster is told to go on",
  async () => {
    const directory = await mkdtemp(join(tmpdir(), "millrace-upgrade-"));
    const cluster = await ClusterProcesses.start({
      brokers: 3,
      directory,
      environment: olderMetadata,
    });
    const client = new Millrace({ bootstrap: [...cluster.urls], logger: silentLogger });
    const { quorum } = client.admin();
    const restart = async (index: number, environment = {}): Promise<void> => {
      await cluster.broker(index).kill("SIGTERM");
      await cluster.start(index, environment);
    };
    try {
      await client.admin().createTopic("orders", { partitions: 3 });
      const application = new Application(client, "orders");
      expect(await quorum.describe()).toMatchObject({ metadataVersion: 20 });
      await restart(0, newerApis);
      await restart(1, newerApis);
      // Two releases side by side: what the older one cannot read is not written, and it is asked as it understands.
      const last = cluster.broker(2).listening["nodeId"];
      expect(await quorum.upgrade()).toEqual({ from: 20, to: 20, olderBrokers: [last] });
      await restart(2, newerApis);
      console.log(
        `rolling upgrade: a partition stood still for ${application.takeLongestGap()} ms`,
      );
      expect(await quorum.upgrade()).toEqual({
        from: 20,
        to: METADATA_VERSION_MAX,
        olderBrokers: [],
      });
      while ((await quorum.describe()).voters.length < 3) {
        await sleep(50);
      }
      for (const index of [0, 1, 2]) {
        await restart(index);
      }
      console.log(
        `rolling restart: a partition stood still for ${application.takeLongestGap()} ms`,
      );
      const { controllerId } = await client.admin().describeCluster();
      await cluster.broker(cluster.indexOf(controllerId)).kill();
      await client.admin().createTopic("invoices", { replicationFactor: 2 });
      await application.finish();
      expect(application.errors).toEqual([]);
      expect(application.sent.length).toBeGreaterThan(0);
    } finally {
      await client.close();
      await cluster.killAll();
      await rm(directory, { recursive: true, force: true });
    }
  },
  TIMEOUT_MS,
);
