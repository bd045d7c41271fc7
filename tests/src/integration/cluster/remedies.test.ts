// Runs the commands that `millrace cluster health` advises, as it prints them.

import { rm } from "node:fs/promises";
import { join } from "node:path";
import { expect, it, vi } from "vitest";
import { millrace } from "../../support/cli/millrace.js";
import { clientOf, directory, start, useScene } from "../security/scene.js";

useScene();

const pollOptions = { timeout: 20_000, interval: 100 };

/** Starts one node for each entry, which names its host. */
async function clusterOn(hosts: string[]) {
  const nodes = [];
  const startNode = async (index: number, hostId: string) => {
    nodes[index] = await start({
      hostId,
      port: nodes[index]?.port ?? 0,
      dataDirectory: join(directory, String(index)),
      clusterSecret: "the-secret-of-this-cluster",
      config: { "controlled.shutdown.timeout.ms": "500" },
      ...(index > 0 && { join: [nodes[0].url] }),
    });
  };
  for (const [index, hostId] of hosts.entries()) {
    await startNode(index, hostId);
  }
  const run = (command: string) => millrace([...command.split(" "), "-b", nodes[0].url]);
  const health = async () => (await run("cluster health --brokers-only")).stdout;
  /** Waits for a problem, runs every command of that report, and returns the commands. */
  const follow = async (problem: string) => {
    const report = await vi.waitFor(async () => {
      const text = await health();
      expect(text).toContain(problem);
      return text;
    }, pollOptions);
    const commands = Array.from(report.matchAll(/millrace ([^;)`]+)/g), ([, command]) => command);
    for (const command of commands) {
      const result = await run(command.replace("--unclean", "--unclean --yes"));
      expect(result, `${command}: ${result.stderr}`).toMatchObject({ code: 0 });
    }
    return commands;
  };
  const whenHealthy = () => expect.poll(health, pollOptions).toMatch(/^healthy:.*\n$/);
  return { nodes, admin: clientOf(nodes[0]).admin(), startNode, follow, whenHealthy };
}

it("advises only what the hosts allow, while one host becomes two", async () => {
  const { admin, follow, nodes, startNode, whenHealthy } = await clusterOn(["a", "a", "a"]);
  await admin.createTopic("orders", { partitions: 3 });
  expect(await follow("share one host")).toEqual([]);
  await nodes[2].stop();
  expect(await follow("no running replica")).toEqual([]);

  await rm(nodes[2].dataDirectory, { recursive: true });
  await startNode(2, "a");
  expect(await follow("every complete replica is lost")).toContain("partitions elect --unclean");

  await startNode(3, "b");
  expect(await follow("ask for more")).toContain("topics alter orders --replication-factor 2");
  await whenHealthy();
  await admin.alterConfig({ topic: "orders" }, { set: { "min.insync.replicas": "2" } });
  expect(await follow("add a host")).toEqual(["topics alter orders --set min.insync.replicas=1"]);
  await whenHealthy();
  await nodes[3].stop();
  expect(await follow("add a host that can take its replicas")).toEqual([]);
});

it("leads from a dead host and too few replicas to a healthy cluster", async () => {
  const { admin, follow, nodes, whenHealthy } = await clusterOn(["a", "b", "c", "d", "d"]);
  await admin.createTopic("orders", { partitions: 5 });
  await nodes[4].stop();
  await nodes[3].stop();
  expect(await follow("The host of brokers 3 and 4")).toContain("brokers drain 4");
  expect(await follow("brokers remove")).toContain("brokers remove 3");
  await whenHealthy();

  await admin.createTopic("single", { replicationFactor: 1 });
  await admin.createTopic("tight", { replicationFactor: 2, config: { "min.insync.replicas": 2 } });
  expect(await follow("asks for all replicas")).toEqual([
    "topics alter tight --replication-factor 3",
    "topics alter tight --set min.insync.replicas=1",
    "topics alter single --replication-factor 3",
  ]);
  await whenHealthy();
});

it("advises the balancer's commands for an empty broker, and for a dead one", async () => {
  const { admin, follow, nodes, startNode } = await clusterOn(["a", "b", "c"]);
  await admin.alterConfig("cluster", { set: { "balancer.enable": "false" } });
  await admin.createTopic("orders", { partitions: 4 });
  await startNode(3, "d");
  expect(await follow("even them out")).toEqual(
    expect.arrayContaining(["cluster rebalance", "config set balancer.enable=true"]),
  );
  await millrace(["partitions", "reassign", "orders", "--to", "0,1,3", "-b", nodes[0].url]);
  await nodes[3].stop();
  expect(await follow("placed by hand")).toContain("partitions reassign orders --unpin");
});
