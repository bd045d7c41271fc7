// The restore drill with real sockets, files and commands: in a directory, and under
// `npm run verify -- s3` also in a real S3 server.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { createTestBroker, createTestCluster } from "@millrace/testing";
import { Millrace } from "millrace";
import { afterAll, expect, it, onTestFinished } from "vitest";
import { runInProcess } from "../../support/cli/in-process.js";

const root = mkdtempSync(join(tmpdir(), "millrace-backups-"));
afterAll(() => rmSync(root, { recursive: true }));

const endpoint = process.env["MILLRACE_TEST_S3_ENDPOINT"];
const stores = [
  ["a directory", pathToFileURL(join(root, "store")).href],
  ...(endpoint === undefined ? [] : [["S3", `s3://millrace/drill?endpoint=${endpoint}`]]),
] as [string, string][];

async function run(...argv: string[]): Promise<string> {
  const { error, stdout } = await runInProcess(argv);
  expect(error).toBeUndefined();
  return stdout;
}

const schema = JSON.stringify({ type: "record", name: "Order", fields: [] });

it.each(stores)("restores a loaded cluster from %s after it lost all disks", async (name, url) => {
  const config = { "remote.storage.url": url, "remote.storage.chunk.bytes": "65536" };
  const topics = [
    { name: "orders", partitions: 3 },
    { name: "jobs", partitions: 1 },
  ];
  await using cluster = await createTestCluster({ config, topics });
  const at = ["-b", cluster.urls.join()];
  const client = cluster.client();
  const [admin, producer] = [client.admin(), client.producer()];
  await runInProcess(["schemas", "register", "s", "-", ...at], [schema]);
  await admin.users.create("ada", "a long password");
  await run("acls", "add", "ada", "read", "topic:orders", ...at);
  await client.transaction((tx) => void tx.send({ topic: "orders", value: "transactional" }));
  await producer.send(["done", "waiting"].map((value) => ({ topic: "jobs", value })));
  await producer.send({ topic: "jobs", value: "delayed", delayMs: 3_600_000 });
  await run("consume", "jobs", "--queue", "-g", "workers", "--max", "1", ...at);
  await admin.alterGroupOffsets("billing", [{ topic: "jobs", partition: 0, offset: 1 }]);

  const acknowledged: string[] = [];
  let isLoaded = true;
  const send = async (): Promise<void> => {
    const value = `${acknowledged.length}`.padEnd(2000, ".");
    const { offset, partition } = await producer.send({ topic: "orders", value });
    acknowledged.push(`${partition}@${offset}=${value}`);
  };
  await Promise.all(Array.from({ length: 300 }, send));
  const load = (async () => {
    while (isLoaded) {
      await send();
    }
  })();
  const before = [...acknowledged];
  // A loaded machine can cause an election, which makes a round incomplete.
  const backUp = async () => (await runInProcess(["backup", "now", ...at])).error;
  await expect.poll(backUp).toBeUndefined();
  isLoaded = false;
  await load;
  expect(await run("topics", "describe", "orders", ...at)).toMatch(
    /Backup: .*iB in object storage/,
  );
  expect(await run("backup", "list", ...at)).toMatch(/ 2 +[\d.]+ \wiB +complete/);
  const acls = await admin.acls.list();
  await cluster.close();

  const dataDirectory = join(root, name);
  expect(await run("backup", "verify", url)).toContain("intact");
  expect(await run("restore", url, "--data-dir", dataDirectory)).toContain("Restored 2 topics");
  const again = await runInProcess(["restore", url, "--data-dir", dataDirectory]);
  expect(again.error).toMatchObject({ code: "INVALID_ARGUMENT" });
  await run("log", "verify", dataDirectory);

  const broker = await startServer({
    dataDirectory,
    host: "127.0.0.1",
    port: 0,
    logger: silentLogger,
  });
  onTestFinished(() => broker.stop());
  await using restored = new Millrace(broker.url);
  const there = ["-b", broker.url];
  const lines = await run(
    "consume",
    "orders",
    "--from",
    "earliest",
    "--until-end",
    "--json",
    ...there,
  );
  const records = lines
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line));
  const found = new Set(records.map((it) => `${it.partition}@${it.offset}=${it.value}`));
  expect(before.filter((line) => !found.has(line))).toEqual([]);
  expect(records.map((record) => record.value)).toContain("transactional");
  expect(await restored.admin().users.list()).toMatchObject([{ name: "ada" }]);
  expect(await restored.admin().acls.list()).toEqual(acls);
  expect(JSON.parse(await run("schemas", "get", "s", ...there))).toEqual(JSON.parse(schema));
  expect(JSON.parse(await run("scheduled", "list", "jobs", "--json", ...there)).total).toBe(1);
  const next = (...how: string[]) => run("consume", "jobs", ...how, "--max", "1", ...there);
  expect(await next("-g", "billing")).toBe("waiting\n");
  expect(await next("--queue", "-g", "workers")).toBe("waiting\n");
  await restored.transaction((tx) => void tx.send({ topic: "orders", value: "new" }));
});

it("refuses an invalid URL at the start, without showing it", async () => {
  for (const url of ["bucket", "file://relative", "s3://key:secret@bucket", "s3://b?key=secret"]) {
    const error = await createTestBroker({ config: { "remote.storage.url": url } }).catch(
      (it) => it,
    );
    expect(error).toMatchObject({ code: "INVALID_CONFIG" });
    expect(error.message).not.toContain("secret");
  }
});
