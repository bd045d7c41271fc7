// npm run verify -- tour
//
// Uses the features that depend on the operating system, with real processes and files, in a folder
// whose name has a space and a letter outside ASCII. It runs on every system.

import assert from "node:assert/strict";
import { execFile, execSync } from "node:child_process";
import {
  closeSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { promisify } from "node:util";
import { silentLogger } from "@millrace/runtime";
import { createTestBroker } from "@millrace/testing";
import { defineQueue, Millrace } from "millrace";
import { freePort } from "../../tests/dist/support/process/ports.js";
import { killBroker, startBroker, stopAll, stopBroker } from "../demo/processes.js";

if (process.argv.length > 2) {
  console.log("npm run verify -- tour\n\nThe tour has no options.");
  process.exit(process.argv.includes("--help") ? 0 : 2);
}

/** This only ends a step that hangs. */
const STEP_MS_MAX = 240_000;
const CLI = fileURLToPath(new URL("../../packages/cli/dist/main.cjs", import.meta.url));
const folder = mkdtempSync(join(tmpdir(), "Zoë tour "));
const data = join(folder, "data");
const store = join(folder, "store");
const options = [
  `remote.storage.url=${pathToFileURL(store).href}`,
  "log.cleaner.backoff.ms=200",
  "log.retention.check.interval.ms=200",
].flatMap((setting) => ["--set", setting]);
const smallSegments = { "segment.bytes": 16_384 };

process.once("exit", () => {
  stopAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
});
process.once("SIGINT", () => process.exit(130));

/** @param {string} title @param {() => Promise<void>} work */
async function step(title, work) {
  const startedMs = performance.now();
  const timer = setTimeout(() => assert.fail(`this step hangs: ${title}`), STEP_MS_MAX);
  await work();
  clearTimeout(timer);
  console.log(`${((performance.now() - startedMs) / 1000).toFixed(1).padStart(6)} s  ${title}`);
}

/** Runs a command of the CLI, and returns its output. @param {...string} parameters */
async function millrace(...parameters) {
  const env = { ...process.env, XDG_CONFIG_HOME: folder, NO_COLOR: "1" };
  const { stderr, stdout } = await promisify(execFile)(process.execPath, [CLI, ...parameters], {
    cwd: folder,
    env,
  });
  return stdout + stderr;
}

/** @param {string} topic @returns {Promise<string[]>} */
async function valuesOf(topic) {
  const values = [];
  const consumer = client.consumer({ topics: topic, from: "earliest" });
  for await (const record of consumer.records({ until: "end" })) {
    values.push(record.text());
  }
  await consumer.close();
  return values;
}

/** Sends ten large records of one key, and waits until most are removed. @param {string} topic */
async function fillUntilShrunk(topic) {
  for (let count = 0; count < 10; count++) {
    await producer.send({ topic, key: "tea", value: String(count).repeat(9_000) });
  }
  while ((await valuesOf(topic)).length > 4) {
    await sleep(200);
  }
  assert.equal((await valuesOf(topic)).at(-1), "9".repeat(9_000));
}

/** Returns the arguments that words.cjs has printed. @param {string} output @returns {string[]} */
const wordsIn = (output) => JSON.parse(/^words: (.*)/m.exec(output)?.[1] ?? assert.fail(output));

console.log(`Node ${process.version} on ${process.platform}`);
mkdirSync(store);
writeFileSync(
  join(folder, "words.cjs"),
  'console.log("words:", JSON.stringify(process.argv.slice(2)));',
);
writeFileSync(join(folder, "words.cmd"), "@node words.cjs %*\r\n");
let broker = await startBroker(data, { options });
const client = new Millrace({ bootstrap: broker.url, logger: silentLogger });
const admin = client.admin();
const producer = client.producer({ compression: "none" });

await step("the test broker", async () => {
  const test = await createTestBroker({ topics: ["orders"] });
  await test.client().producer().send({ topic: "orders", value: "one" });
  assert.equal((await test.records("orders"))[0].text(), "one");
  await test.close();
});

await step("compaction, three times, and the topic's deletion", async () => {
  await admin.createTopic("prices", {
    partitions: 1,
    config: { ...smallSegments, "cleanup.policy": "compact" },
  });
  for (let round = 0; round < 3; round++) {
    await fillUntilShrunk("prices");
  }
  await admin.deleteTopic("prices");
  while (readdirSync(data).some((name) => name.startsWith("prices-0"))) {
    await sleep(200);
  }
});

await step("retention", async () => {
  await admin.createTopic("clicks", {
    partitions: 1,
    config: { ...smallSegments, "retention.bytes": 16_384 },
  });
  await fillUntilShrunk("clicks");
});

await step("another program reads a checkpoint for two seconds", async () => {
  await admin.createTopic("orders", { partitions: 1 });
  await producer.send({ topic: "orders", value: "old" });
  const file = openSync(join(data, "log-start-offset-checkpoint"), "r");
  await Promise.all([
    admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 1 }]),
    sleep(2_000).then(() => closeSync(file)),
  ]);
  assert.deepEqual(await valuesOf("orders"), []);
});

await step("a queue", async () => {
  const emails = client.queue(defineQueue("emails"));
  await emails.add({ to: "ada@example.com" });
  const done = new AbortController();
  await emails.work(async (job) => done.abort(job.data.to), { signal: done.signal });
  assert.equal(done.signal.reason, "ada@example.com");
});

const orders = Array.from({ length: 100 }, (_, index) => `order ${index}`);

await step("a kill, and a start with every acknowledged record", async () => {
  await Promise.all(orders.map((value) => producer.send({ topic: "orders", value })));
  await killBroker(broker);
  broker = await startBroker(data, { options, port: broker.port });
  assert.deepEqual(await valuesOf("orders"), orders);
});

await step("a backup, an orderly stop, and log verify", async () => {
  await millrace("backup", "now", "-b", broker.url);
  await client.close();
  await stopBroker(broker);
  assert(existsSync(join(data, ".millrace_cleanshutdown")));
  await millrace("log", "verify", join("data", "orders-0"));
});

await step("a restore, and the command that it prints", async () => {
  const restored = join(folder, "restored");
  const output = await millrace("restore", store, "--data-dir", restored);
  const printed = /millrace (start .*--data-dir.*)/.exec(output)?.[1] ?? assert.fail(output);
  const words = wordsIn(execSync(`node words.cjs ${printed}`, { cwd: folder, encoding: "utf8" }));
  assert.equal(words[words.indexOf("--data-dir") + 1], restored);
  const copy = await startBroker(restored);
  assert.match(
    await millrace("consume", "orders", "--from", "earliest", "--until-end", "-b", copy.url),
    /order 0\b.*order 99\b/s,
  );
  await stopBroker(copy);
});

await step("dev, with a program and its arguments", async () => {
  const typed = ["--name", "new orders", "--match", "^eu"];
  const batchFiles = process.platform === "win32" ? [[".\\words.cmd"]] : [];
  for (const program of [["node", "words.cjs"], ...batchFiles]) {
    const output = await millrace(
      "dev",
      "--port",
      String(await freePort()),
      "--",
      ...program,
      ...typed,
    );
    assert.deepEqual(wordsIn(output), typed);
  }
});

console.log("Every step worked.");
