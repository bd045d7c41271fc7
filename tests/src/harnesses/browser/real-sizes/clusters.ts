// Brokers that fail and join, a proxy, backups, mirrors and streams.

import assert from "node:assert/strict";
import { once } from "node:events";
import { rename, rm, writeFile } from "node:fs/promises";
import { createServer, request } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { RunningServer, ServerOptions } from "@millrace/server";
import { Streams } from "@millrace/streams";
import { defineQueue } from "millrace";
import { freePorts } from "../../../support/process/ports.js";
import { until } from "../../../support/process/until.js";
import { failJobs } from "./jobs.js";
import { addRoot, type Cases, type Scene, times } from "./scene.js";

interface Cluster {
  readonly servers: RunningServer[];
  readonly urls: string[];
  startNode(nodeId: number, options?: ServerOptions): Promise<RunningServer>;
}

/** Starts three brokers. Node 0 serves the page. */
export async function startCluster(scene: Scene): Promise<Cluster> {
  const ports = await freePorts(4);
  const urls = ports.slice(0, 3).map((port) => `ws://127.0.0.1:${port}`);
  scene.base = `http://127.0.0.1:${ports[0]}`;
  const member = { clusterSecret: "a-secret-of-many-characters", join: urls };
  const startNode: Cluster["startNode"] = (nodeId, options) =>
    scene.broker({ ...member, ...options, nodeId, port: ports[nodeId] ?? 0 }, `node-${nodeId}`);
  return {
    servers: await Promise.all([0, 1, 2].map((nodeId) => startNode(nodeId))),
    urls,
    startNode,
  };
}

/** Serves a broker under /millrace/. */
async function startPrefixProxy(scene: Scene, port: number): Promise<string> {
  const pathOf = (url = ""): string => url.replace(/^\/millrace\/?/, "/");
  const proxy = createServer((asked, response) => {
    if (!asked.url?.startsWith("/millrace/")) {
      response.writeHead(404).end();
      return;
    }
    const options = { host: "127.0.0.1", port, path: pathOf(asked.url), headers: asked.headers };
    const forwarded = request(options, (answer) =>
      answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
    );
    forwarded.on("error", () => response.destroy()).end();
  });
  proxy.on("upgrade", ({ headers, url }, outer) => {
    const inner = connect(port, "127.0.0.1").on("error", () => outer.destroy());
    const lines = Object.entries(headers).map(([name, value]) => `${name}: ${String(value)}\r\n`);
    inner.write(`GET ${pathOf(url)} HTTP/1.1\r\n${lines.join("")}\r\n`);
    outer
      .on("error", () => inner.destroy())
      .pipe(inner)
      .pipe(outer);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  scene.atEnd(() => proxy.close().closeAllConnections());
  return `http://127.0.0.1:${(proxy.address() as AddressInfo).port}/millrace`;
}

export const clusterCases: Cases = {
  async "a group's deletion and its move count the held records that they release"(scene) {
    const config = { "log.retention.check.interval.ms": "200" };
    const client = await scene.start({ config });
    const admin = client.admin();
    const queue = client.queue(defineQueue("orders", { retentionMs: 1_000 }));
    await queue.ready();
    await admin.alterGroupOffsets("export", [{ topic: "orders", partition: 0, offset: 0 }]);
    await Promise.all(times(1_500, (at) => queue.add(at)));
    const stopping = new AbortController();
    const working = queue.work(() => undefined, { concurrency: 100, signal: stopping.signal });
    await until("a hold of the finished jobs", async () => {
      const hold = (await admin.describeTopic("orders")).partitions[0]?.hold;
      const [jobs] = await admin.describeQueue("orders");
      return hold?.holder === "export" && jobs?.startOffset === 1_500;
    });
    stopping.abort();
    await working;
    await scene.open("groups/export");
    await scene.press("Reset offsets…");
    await scene.dialog.getByRole("combobox").selectOption("latest");
    await scene.sees("This deletes up to 1,500 records of orders");
    await scene.look("release-by-move");
    await scene.page.keyboard.press("Escape");
    await scene.press("Delete group");
    await scene.sees("This deletes up to 1,500 records of orders");
    await scene.look("release-by-deletion");
    await scene.dialog.getByRole("button", { name: "Delete group" }).click();
    await scene.sees("export is deleted");
  },

  async "a page of three secured brokers outlives its own, also during a retry of 3,000"(scene) {
    const cluster = await startCluster(scene);
    await addRoot(scene.client(cluster.urls));
    await Promise.all(cluster.servers.map((server) => server.stop()));
    const servers = await Promise.all(
      [0, 1, 2].map((nodeId) => cluster.startNode(nodeId, { requireLogin: true })),
    );
    const root = scene.client(cluster.urls, "root");
    const queue = await failJobs(root, { jobs: 3_000 });
    const [letters] = (await root.admin().describeTopic("mails-dead")).partitions;
    // The broker with the letters serves the page.
    scene.base = cluster.urls[letters?.leaderId ?? 0]?.replace("ws", "http") ?? "";
    await scene.open("dead-letters/mails-dead");
    await scene.logIn("root");
    await scene.press("Retry 3,000…");
    await scene.sees("Retry 3,000 records");
    await scene.hasAllCode();
    await scene.press("Retry");
    await servers[letters?.leaderId ?? 0]?.stop();
    await scene.sees("Nothing is waiting here");
    const { failed, waiting } = await queue.counts();
    assert.deepEqual([failed, waiting], [0, 3_000]);
    await scene.follow("Topics");
    await scene.follow("mails");
    await scene.follow("Partitions");
    await scene.sees("2 of 3 in sync");
    await scene.follow("Access");
    await scene.sees("2 names");
    await scene.sees("a reload would fail");
    await scene.look("serving-broker-gone");
    await scene.follow(/^Open this view on node/);
    await scene.logIn("root");
    await scene.sees("2 names");
  },

  async "the page reloads into its view when a broker joins, but not under a dialog"(scene) {
    const cluster = await startCluster(scene);
    await scene.open("topics?q=abc");
    await scene.press("Create…");
    await scene.dialog.getByLabel("Name", { exact: true }).fill("unsaved");
    await scene.sees("No topic has this");
    await cluster.startNode(3);
    await scene.sees("Node 3 has joined");
    await scene.look("joined");
    assert.equal(await scene.dialog.getByLabel("Name", { exact: true }).inputValue(), "unsaved");
    const reloaded = scene.page.waitForEvent("load");
    await scene.page.keyboard.press("Escape");
    await reloaded;
    assert.match(scene.page.url(), /#\/topics\?q=abc$/);
    await scene.follow("Cluster");
    await until(
      "four sound nodes",
      async () =>
        (await scene.column("Nodes", "State")).filter((state) => /ok|controller/.test(state))
          .length === 4,
    );
  },

  async "a node's setting is changed, follows other changes, and is reset"(scene) {
    const admin = (await scene.start()).admin();
    const key = "replica.move.bytes.per.second";
    await scene.open("cluster/0");
    await scene.press(`Change ${key}`);
    await scene.dialog.getByLabel("Value").fill("-5");
    await scene.press("Change");
    assert.doesNotMatch(await scene.dialog.getByRole("alert").innerText(), /9007199254740991/);
    await scene.page.keyboard.press("Escape");
    await admin.alterConfig({ broker: 0 }, { set: { [key]: "1234567" } });
    await scene.sees("1234567");
    await scene.press(`Change ${key}`);
    await scene.press(/^Reset to default/);
    await scene.loses("1234567");
    const { entries } = await admin.describeConfig({ broker: 0 });
    assert.equal(entries.find((entry) => entry.key === key)?.source, "default");
  },

  async "every view opens under a path prefix"(scene) {
    const server = await scene.broker();
    await failJobs(scene.client(server.url), { jobs: 3 });
    scene.base = await startPrefixProxy(scene, server.port);
    const views = {
      "topics/mails": "3 shown",
      queues: "1 queue",
      "dead-letters": "mailbox is full",
      "cluster/settings": "log.retention.ms",
      access: "No users yet",
    };
    for (const [view, words] of Object.entries(views)) {
      await scene.open(view);
      await scene.sees(words);
    }
  },

  async "a backup is restored, from S3 if there is one"(scene) {
    const endpoint = process.env["MILLRACE_TEST_S3_ENDPOINT"];
    const url = endpoint
      ? `s3://millrace/${basename(scene.directory)}?endpoint=${endpoint}`
      : pathToFileURL(join(scene.directory, "store")).href;
    const client = await scene.start({ config: { "remote.storage.url": url } });
    await client.admin().createTopic("orders");
    await client.producer().send({ topic: "orders", value: "saved" });
    await scene.open("cluster/backups");
    await scene.press("Back up now");
    await scene.sees("The backup is complete");
    await scene.press("Restore orders");
    await scene.dialog.getByLabel("Restore as").fill("orders");
    await scene.sees("orders exists. Choose another name");
    await scene.dialog.getByLabel("Restore as").fill("earlier");
    await scene.press("Restore");
    await scene.press("Open the topic");
    await scene.sees("saved");
  },

  async "a later backup ends the news of a failed one"(scene) {
    const store = join(scene.directory, "store");
    const { backups } = (
      await scene.start({ config: { "remote.storage.url": pathToFileURL(store).href } })
    ).admin();
    await backups.create();
    await scene.open("cluster/backups");
    await scene.sees("The store has");
    await rename(store, `${store}-away`);
    await writeFile(store, "no directory");
    await scene.press("Back up now");
    await scene.page.getByRole("button", { name: "Back up now", disabled: false }).waitFor();
    await scene.page.locator(".problem").first().waitFor();
    await rm(store);
    await rename(`${store}-away`, store);
    await backups.create();
    await until(
      "the end of all alerts",
      async () => (await scene.page.getByRole("alert").count()) === 0,
    );
  },

  async "a mirror's topic fails alone, and a dead source is one problem"(scene) {
    const admin = scene.client((await startCluster(scene)).urls).admin();
    const source = await scene.broker({}, "source");
    const sourceAdmin = scene.client(source.url).admin();
    await sourceAdmin.createTopics(["shop-a", "shop-b"].map((name) => ({ name, partitions: 3 })));
    await admin.mirrors.create("shop-*", { from: source.url });
    await scene.open("mirrors");
    await scene.sees("shop-b");
    await until(
      "the copies",
      async () =>
        (await admin.mirrors.list())[0]?.topics.every(({ lagRecords }) => lagRecords === 0) ===
        true,
    );
    await sourceAdmin.deleteTopic("shop-a");
    await scene.sees("(deleted)");
    assert.deepEqual(await scene.column("Mirrored topics", "State"), [
      "running, failing",
      "running",
    ]);
    await scene.look("mirrors");
    await sourceAdmin.createTopic("stock", { partitions: 3 });
    await admin.mirrors.delete("shop-*");
    await admin.mirrors.create("stock", { from: source.url });
    await until(
      "the copy",
      async () => (await admin.mirrors.list())[0]?.topics[0]?.lagRecords === 0,
    );
    await source.stop();
    await scene.open("");
    const line = scene.page.getByRole("link", { name: /mirror stock/ });
    await line.filter({ hasText: "Brokers 0, 1, 2" }).first().waitFor();
    assert.equal(await line.count(), 1);
    await scene.look("overview-mirror");
    await line.click();
    await scene.sees("(unreachable)");
  },

  async "a stream's picture has whole names and its dead-letter topic, and a reset its plan"(
    scene,
  ) {
    const client = await scene.start();
    const [north, south] = [
      "orders-of-the-european-shops-north",
      "orders-of-the-european-shops-south",
    ] as const;
    await client
      .admin()
      .createTopics([north, south, "sorted"].map((name) => ({ name, partitions: 2 })));
    const app = new Streams({ client, name: "sorting", deadLetter: "sorting-dead" });
    const first = app.stream(north);
    first.to("sorted");
    first.keyBy("by-value", ({ value }) => String(value)).to("sorted");
    app.stream(south).to("sorted");
    const end = new AbortController();
    const running = app.run({ signal: end.signal });
    scene.atEnd(() => Promise.resolve(end.abort()).then(() => running));
    await scene.open("streams");
    await scene.follow("sorting");
    await scene.sees("go to sorting-dead");
    assert.ok(
      await scene.page
        .getByRole("link", { name: south })
        .evaluate((link) => link.scrollWidth <= link.clientWidth),
    );
    await scene.look("stream");
    await client.admin().alterGroupOffsets("billing", [{ topic: north, partition: 0, offset: 0 }]);
    await scene.open("groups/billing");
    await scene.press("Reset offsets…");
    assert.ok(((await scene.dialog.getByText("New offset").boundingBox())?.height ?? 0) > 20);
    await scene.look("reset");
  },
};
