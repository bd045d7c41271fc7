// A broker without a feature's line starts, produces and consumes, and refuses that feature's APIs.

import { apis as kafkaApis } from "@millrace/kafka-protocol";
import { afterEach, expect, it, vi } from "vitest";
import { KafkaClient } from "../testing/kafka-client.js";
import {
  batchOf,
  createTopic,
  fetchRequest,
  offsetsOf,
  produce,
  World,
  wanted,
} from "../testing/simulated-broker.js";
import type { WireClient } from "../testing/wire-client.js";
import type { Feature } from "./feature.js";
import { features } from "./list.js";
import { loadMirrors } from "./mirrors/feature.js";

// The tests change the list, so they need a copy and a process of their own.
vi.mock("./list.js", async (original) => ({
  features: [...(await original<typeof import("./list.js")>()).features],
}));

await loadMirrors();

const list = features as Feature[];
const all = [...features];
const remove = (...names: string[]) =>
  list.splice(0, list.length, ...all.filter(({ name }) => !names.includes(name)));

afterEach(() => {
  remove();
});

type Probe = (
  client: WireClient,
  topicId: string,
) => Promise<{ error: string; message?: string | null }>;

const probes: Record<string, Probe> = {
  registry: (client) =>
    client.request("schemaRegistry", { method: "GET", path: "/subjects", body: null }),
  scheduling: (client, topicId) => client.request("prepareSchedule", { topicId }),
  queues: (client) => client.request("describeQueue", { groupId: "g", partitions: [] }),
  work: (client) => client.request("describeWork", {}),
  keys: (client) =>
    client.request("fetchKeys", {
      sessionId: 0,
      sequence: -1,
      maxWaitMs: 0,
      maxBytes: 0,
      isolationLevel: 1,
      keys: [],
      reads: [],
      forgotten: [],
    }),
  mirrors: (client) => client.request("describeMirrors", {}),
  balancing: (client) => client.request("describeBalance", {}),
  objectStorage: (client) => client.request("describeBackups", {}),
};

const names = all.map(({ name }) => name);

it("has a probe for each feature with operations for clients", () => {
  expect([...Object.keys(probes), "holds", "httpApi"].sort()).toEqual([...names].sort());
});

it.each([[[]], ...names.map((name) => [[name]]), [names]] as [string[]][])(
  "a broker runs without %j",
  (missing) => {
    remove(...missing);
    return World.run(async ({ client, running, world }) => {
      const topicId = await createTopic(client, "t");
      await produce(client, topicId, batchOf(world.clientRuntime, ["a", "b"]));
      const { records } = await client.request("fetch", fetchRequest([wanted(topicId)]));
      expect(offsetsOf(records)).toEqual([[0, 1]]);
      const { body } = await client.request("findCoordinator", { groupIds: ["g"] });
      expect(body.coordinators).toMatchObject([{ errorCode: 0 }]);

      for (const [name, probe] of Object.entries(probes)) {
        const message = expect.stringContaining("built without the feature for");
        expect(await probe(client, topicId), name).toMatchObject(
          missing.includes(name) ? { error: "UNSUPPORTED_VERSION", message } : { error: "NONE" },
        );
      }

      const url = "http://broker:9092/v1/openapi.json";
      const { status } = await world.simulation.node("client").request(url, { method: "GET" });
      expect(status).toBe(missing.includes("httpApi") ? 404 : 200);

      const kafka = await KafkaClient.open(world.clientRuntime.network);
      const software = { clientSoftwareName: "test", clientSoftwareVersion: "1" };
      const { apiKeys, finalizedFeatures } = await kafka.request("apiVersions", software);
      expect([
        apiKeys.some(({ apiKey }) => apiKey === kafkaApis.shareFetch.key),
        finalizedFeatures.some(({ name }) => name === "share.version"),
      ]).toEqual(Array(2).fill(!missing.includes("queues")));

      expect(await running.broker.metrics(true)).toContain("millrace_ready 1");
      expect(running.broker.health().stalls).toEqual([]);
    });
  },
);

it("a topic that enforces schemas refuses records without the registry", () => {
  remove("registry");
  return World.run(async ({ client, world }) => {
    const config = { "confluent.value.schema.validation": "true" };
    const topicId = await createTopic(client, "t", { config });
    const batch = batchOf(world.clientRuntime, [Uint8Array.of(0, 0, 0, 0, 1)]);
    expect(await produce(client, topicId, batch)).toMatchObject({
      errorMessage: expect.stringContaining("built without the feature for schemas"),
    });
  });
});
