import { existsSync, readdirSync } from "node:fs";
import { expect, it } from "vitest";
import { defaultObjectStore } from "./default-object-store.js";
import { createTestBroker, createTestCluster } from "./index.js";

const topics = [{ name: "events", config: { "remote.storage.enable": "true" } }];

it.each([
  ["broker", createTestBroker],
  ["cluster", createTestCluster],
])("gives a test %s with a tiered topic an object store", async (_, create) => {
  await using subject = await create({ topics });
  const client = subject.client();
  await client.producer().send({ topic: "events", value: "a" });
  const { problem, url } = await client.admin().backups.create();
  expect(problem).toBeNull();
  expect(readdirSync(new URL(url))).toContain("logs");
  await subject.close();
  expect(existsSync(new URL(url))).toBe(false);
});

it("makes a directory only where one is needed", async () => {
  const config = { "remote.storage.url": "s3://bucket" };
  expect((await defaultObjectStore({ topics, config })).config).toEqual(config);
  expect((await defaultObjectStore({ topics: ["plain"] })).config).toEqual({});
});
