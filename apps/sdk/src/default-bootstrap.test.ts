import { createTestBroker } from "@millrace/testing";
import { afterEach, expect, test, vi } from "vitest";
import { Millrace } from "./index.js";

afterEach(() => vi.unstubAllEnvs());

test("without an address the client takes the one of the environment", async () => {
  await using broker = await createTestBroker();
  vi.stubEnv("MILLRACE_BOOTSTRAP", broker.url);
  await using client = new Millrace();
  expect(await client.admin().listTopics()).toEqual([]);
  await using named = new Millrace({ clientId: "named" });
  expect(await named.admin().listTopics()).toEqual([]);
});

test("an address that is undefined or misnamed does not lead to the default broker", () => {
  for (const options of [
    undefined,
    { bootstrap: undefined },
    { url: "ws://a:1" },
    { brokers: [] },
  ]) {
    expect(() => new Millrace(options as never)).toThrow(/bootstrap/);
  }
});
