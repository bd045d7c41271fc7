// Three brokers behind one host name: nginx, configured as docs/operate/deployment.md says, sends each client to the broker that it
// asks for.

import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, startServer } from "@millrace/server";
import { Millrace } from "millrace";
import { afterEach, describe, expect, it } from "vitest";
import { freePort } from "../../support/process/ports.js";
import { startNginx } from "../../support/process/proxies.js";
import { lacksTool } from "../../support/process/tools.js";

const page = new URL("../../../../docs/operate/deployment.md", import.meta.url);
const names = ["one", "two", "three"] as const;

/** The page's configuration, with the addresses of these brokers. */
function configuration(port: number, servers: readonly RunningServer[]): string {
  const [, text = ""] = /```nginx\n(.*?)```/s.exec(readFileSync(page, "utf8")) ?? [];
  return names.reduce(
    (changed, name, index) =>
      changed.replaceAll(`${name}:9092`, `127.0.0.1:${servers[index]?.port}`),
    text.replace("listen 80;", `listen 127.0.0.1:${port};`),
  );
}

describe.skipIf(lacksTool("nginx", "-v"))("brokers behind nginx", () => {
  const closings: (() => unknown)[] = [];
  afterEach(async () => {
    for (const close of closings.splice(0).reverse()) {
      await close();
    }
  });

  async function startBrokers(directory: string, port: number): Promise<RunningServer[]> {
    const servers: RunningServer[] = [];
    for (const nodeId of names.keys()) {
      const [first] = servers;
      const server = await startServer({
        port: 0,
        nodeId,
        dataDirectory: join(directory, String(nodeId)),
        clusterSecret: "a-secret-of-many-characters",
        advertise: `ws://127.0.0.1:${port}/node/${nodeId}`,
        ...(first === undefined ? {} : { join: [`ws://127.0.0.1:${first.port}`] }),
        logLevel: "error",
      });
      closings.push(() => server.stop());
      servers.push(server);
    }
    return servers;
  }

  it("are reached one by one under one name", async () => {
    const directory = mkdtempSync(join(tmpdir(), "millrace-nginx-"));
    closings.push(() => rmSync(directory, { recursive: true, force: true }));
    const port = await freePort();
    const servers = await startBrokers(directory, port);
    closings.push(await startNginx(directory, configuration(port, servers)));
    const client = new Millrace({ bootstrap: `ws://127.0.0.1:${port}`, logger: silentLogger });
    closings.push(() => client.close());
    await client.admin().createTopic("t", { partitions: 3, replicationFactor: 1 });
    const { partitions } = await client.admin().describeTopic("t");
    expect(partitions.map(({ leaderId }) => leaderId).sort()).toEqual([0, 1, 2]);
    const producer = client.producer();
    for (const partition of [0, 1, 2]) {
      await producer.send({ topic: "t", partition, value: `to ${partition}` });
    }
    const read = new Set<string | null>();
    for await (const record of client.consumer({ topics: "t", from: "earliest" })) {
      read.add(record.text());
      if (read.size === 3) {
        break;
      }
    }
    expect([...read].sort()).toEqual(["to 0", "to 1", "to 2"]);
    const { brokers } = await client.admin().describeCluster();
    expect(brokers.map(({ url }) => url)).toEqual(
      [0, 1, 2].map((nodeId) => `ws://127.0.0.1:${port}/node/${nodeId}`),
    );
  });
});
