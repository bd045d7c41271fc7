// The restore of a tiered topic whose store has lost chunks.

import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { silentLogger } from "@millrace/runtime";
import { startServer } from "@millrace/server";
import { createTestBroker } from "@millrace/testing";
import { Kafka, logLevel, Partitioners } from "kafkajs";
import { expect, it, onTestFinished } from "vitest";
import { runInProcess } from "../../support/cli/in-process.js";
import { valuesOf, World } from "../backups/world.js";
import { quick, TOPIC, tiered, values, withHistory } from "./fixtures.js";
import { smallChunks, withLostObject } from "./lost-objects.js";

async function loseChunks(world: World, content: RegExp): Promise<void> {
  for (const key of await world.keysOf(TOPIC, "log")) {
    if (content.test(new TextDecoder().decode(world.store.objects.get(key)))) {
      world.store.objects.delete(key);
    }
  }
}

it("lacks only the records of the lost chunks, and keeps the offsets", () =>
  World.run(async (world) => {
    const { prod } = world;
    await withHistory(world);
    await prod.admin.backups.create();
    const lines = await prod.read(TOPIC);
    await loseChunks(world, /v(0|30|59)\./);
    await expect(world.restore()).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });

    const { report, site } = await world.restore({ allowsDamage: true });
    expect(report.missing).toMatchObject([{ offset: 0 }, {}, { endOffset: 60 }]);
    const kept = lines.filter(
      (_, at) => !report.missing.some(({ endOffset, offset }) => offset <= at && at < endOffset),
    );
    expect(kept.length).toBeGreaterThan(30);
    expect(await site.read(TOPIC)).toEqual(kept);
    expect(await site.endOffsets(TOPIC)).toEqual([60]);
  }, quick()));

it("rebuilds a lost page, or continues after its chunks if one of them is lost, too", () =>
  World.run(async (world) => {
    const { count, endOffset, offset } = await withLostObject(world, "page");
    expect((await world.restore()).report).toMatchObject({
      missing: [],
      rebuiltManifests: [expect.stringContaining(".manifest")],
    });
    await loseChunks(world, new RegExp(`v${offset}\\.`));
    await expect(world.restore()).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    const { report, site } = await world.restore({ allowsDamage: true });
    expect(report.missing).toMatchObject([{ offset, endOffset }]);
    const kept = values(count).filter((_, at) => at < offset || at >= endOffset);
    expect(valuesOf(await site.read(TOPIC))).toEqual(kept);
  }, smallChunks));

it("takes an older backup's manifest for a lost one that cannot be rebuilt", () =>
  World.run(async (world) => {
    const { prod, store } = world;
    await withHistory(world);
    await prod.admin.backups.create();
    const older = await world.keysOf(TOPIC, "manifest");
    for (const from of [60, 70]) {
      await prod.write(TOPIC, values(10, from));
      await prod.admin.deleteRecords(TOPIC, [{ partition: 0, beforeOffset: 21 }]);
      await prod.admin.backups.create();
    }
    for (const key of await world.keysOf(TOPIC, "manifest")) {
      if (!older.includes(key)) {
        store.objects.delete(key);
      }
    }
    await loseChunks(world, /v65\./);
    await expect(world.restore()).rejects.toMatchObject({ code: "CORRUPT_MESSAGE" });
    const { report, site } = await world.restore({ allowsDamage: true });
    expect(report.missing).toEqual([
      { topic: TOPIC, partition: 0, offset: 60, reason: expect.stringContaining(".manifest") },
    ]);
    expect(valuesOf(await site.read(TOPIC))).toEqual(values(39, 21));
  }, quick()));

it("keeps the outcomes of transactions whose markers are lost", async () => {
  const root = mkdtempSync(join(tmpdir(), "millrace-damaged-tier-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const [store, dataDirectory] = [join(root, "store"), join(root, "restored")];
  await using broker = await createTestBroker({
    config: {
      "remote.storage.url": pathToFileURL(store).href,
      "remote.storage.chunk.bytes": "4096",
    },
    topics: [{ name: TOPIC, partitions: 1, config: { ...tiered, "segment.bytes": "200000" } }],
  });
  const client = broker.client();
  const admin = client.admin();
  const pollOptions = { timeout: 60_000 };
  // An eviction proves that the tier has begun. The transactions stay in the second segment.
  for (const key of ["evicted", "local"]) {
    await client.producer().send({ topic: TOPIC, key, value: ".".repeat(110_000) });
  }
  const localBytes = async () => (await admin.describeTopic(TOPIC)).partitions[0].sizeBytes;
  await expect.poll(localBytes, pollOptions).toBeLessThan(200_000);
  const producer = new Kafka({
    brokers: [broker.kafka],
    logLevel: logLevel.NOTHING,
    retry: { retries: 100, maxRetryTime: 200 },
  }).producer({ transactionalId: "t", createPartitioner: Partitioners.DefaultPartitioner });
  await producer.connect();
  // Each record fills a chunk, so a chunk has a marker only before its record.
  const send = (transaction, key) =>
    transaction.send({ topic: TOPIC, messages: [{ key, value: ".".repeat(5000) }] });
  for (const [index, outcome] of ["abort", "commit", "abort", "commit"].entries()) {
    const transaction = await producer.transaction();
    await send(transaction, index === 1 || index === 2 ? "in a lost chunk" : `first ${index}`);
    await send(transaction, `second ${index}`);
    await transaction[outcome]();
  }
  await producer.disconnect();
  await expect.poll(() => broker.records(TOPIC), pollOptions).toHaveLength(6);
  await admin.backups.create({ full: true });
  for (const name of readdirSync(store, { recursive: true, encoding: "utf8" })) {
    if (name.endsWith(".log") && readFileSync(join(store, name)).includes("in a lost chunk")) {
      rmSync(join(store, name));
    }
  }

  const { error, stdout } = await runInProcess(["backup", "verify", store]);
  expect(stdout).toMatch(/offset 4 to 5.*\n.*offset 7 to 8/);
  expect(error).toMatchObject({ hint: expect.stringContaining("topics trim") });
  await runInProcess(["restore", store, "--data-dir", dataDirectory, "--allow-damage"]);
  const restored = await startServer({
    dataDirectory,
    host: "127.0.0.1",
    port: 0,
    logger: silentLogger,
  });
  onTestFinished(() => restored.stop());
  const options = ["--from", "earliest", "--until-end", "-f", "%o %k\n", "-b", restored.url];
  const consumed = await runInProcess(["consume", TOPIC, ...options]);
  expect(consumed.stdout).toBe("0 evicted\n1 local\n6 second 1\n11 first 3\n12 second 3\n");
}, 120_000);
