// Clients with quotas, in virtual time: work takes none of it, so what passes is what they had to wait.

import type { QuotaKey } from "@millrace/protocol";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../testing/kafka-client.js";
import {
  BROKER_URL,
  batchOf,
  createTopic,
  fetchRequest,
  offsetsOf,
  produce,
  type RunningBroker,
  World,
  wanted,
  withWork,
} from "../testing/simulated-broker.js";
import { createUsers, logIn, logInByKafka } from "../testing/users.js";
import { WireClient } from "../testing/wire-client.js";

const KILOBYTE = new Uint8Array(1_000);

const limit = (
  { controller }: RunningBroker,
  user: string,
  limits: { readonly [K in QuotaKey]?: number },
): Promise<unknown> =>
  controller.submit("alterClientQuotas", {
    quotas: [
      {
        user,
        clientId: null,
        changes: Object.entries(limits).map(([key, value]) => ({ key: key as QuotaKey, value })),
      },
    ],
    validateOnly: false,
  });

interface Scene {
  readonly world: World;
  readonly running: RunningBroker;
  readonly topicId: string;
  connect(user: string): Promise<WireClient>;
  /** In seconds. */
  durationOf(work: () => Promise<unknown>): Promise<number>;
}

const run = (
  body: (scene: Scene) => Promise<void>,
  options: Parameters<typeof World.run>[2] = {},
): Promise<void> =>
  World.run(
    async ({ world, running }) => {
      await createUsers(world, running, { names: ["alice", "bob"] });
      const { clock, network } = world.clientRuntime;
      const connect = async (user: string): Promise<WireClient> => {
        const client = await WireClient.open(network, BROKER_URL);
        await logIn(world, client, user);
        return client;
      };
      const topicId = await createTopic(await connect("bob"), "orders");
      const durationOf = async (work: () => Promise<unknown>): Promise<number> => {
        const startMs = clock.monotonicMs();
        await work();
        return (clock.monotonicMs() - startMs) / 1_000;
      };
      await body({ world, running, topicId, connect, durationOf });
    },
    {},
    { requiresLogin: true, ...options },
  );

/** One request after the other, each with some more than 1,000 bytes. */
async function write({ topicId, world }: Scene, client: WireClient, count: number): Promise<void> {
  for (let index = 0; index < count; index++) {
    const batch = batchOf(world.clientRuntime, [KILOBYTE]);
    expect((await produce(client, topicId, batch)).errorCode).toBe(0);
  }
}

async function readAll({ topicId }: Scene, client: WireClient, count: number): Promise<void> {
  for (let offset = 0; offset < count;) {
    const { error, records } = await client.request(
      "fetch",
      fetchRequest([wanted(topicId, offset)]),
    );
    expect(error).toBe("NONE");
    offset = (offsetsOf(records).at(-1)?.[1] ?? offset - 1) + 1;
  }
}

describe("a client that has used its quota", () => {
  it("writes as fast as it may, on all its connections together, and loses nothing", () =>
    run(async (scene) => {
      const { connect, durationOf, running } = scene;
      await limit(running, "alice", { producer_byte_rate: 1_000 });
      const clients = await Promise.all([connect("alice"), connect("alice")]);
      const all = () => Promise.all(clients.map((client) => write(scene, client, 10)));
      const seconds = await durationOf(all);
      // 20 batches of 1,070 bytes, the first second's worth of them at once.
      expect(seconds).toBeGreaterThan(19);
      expect(seconds).toBeLessThan(22);
      expect(await durationOf(async () => write(scene, await connect("bob"), 50))).toBeLessThan(1);
    }));

  it("gains nothing by hanging up before the answers", () =>
    run(async (scene) => {
      const { connect, running, topicId, world } = scene;
      await limit(running, "alice", { producer_byte_rate: 100 });
      for (let round = 0; round < 5; round++) {
        const client = await connect("alice");
        for (let count = 0; count < 10; count++) {
          const batch = batchOf(world.clientRuntime, [KILOBYTE]);
          void produce(client, topicId, batch).catch(() => {});
        }
        await world.clientRuntime.clock.sleep(300);
        client.connection.close(1000, "");
      }
      await world.clientRuntime.clock.sleep(60_000);
      const last = await produce(
        await connect("bob"),
        topicId,
        batchOf(world.clientRuntime, ["last"]),
      );
      // Before it is far beyond its quota: 10 seconds' worth, and the batch that goes beyond.
      expect(last.baseOffset).toBeLessThanOrEqual(2);
    }));

  it("shares it among all its connections, however many send large batches at once", () =>
    run(async (scene) => {
      const { connect, running, topicId, world } = scene;
      const { clock } = world.clientRuntime;
      await limit(running, "alice", { producer_byte_rate: 1_000 });
      const endMs = clock.monotonicMs() + 300_000;
      let written = 0;
      const sendAll = async (): Promise<void> => {
        const client = await connect("alice");
        while (clock.monotonicMs() < endMs) {
          const batch = batchOf(world.clientRuntime, [new Uint8Array(10_000)]);
          await produce(client, topicId, batch).then(
            () => (written += 1),
            ({ message }: Error) => expect(message).toContain("THROTTLING_QUOTA_EXCEEDED"),
          );
          await clock.sleep(100);
        }
      };
      await Promise.all(Array.from({ length: 50 }, sendAll));
      // A batch takes 10 seconds of the quota. Some of the last ones are paid afterwards.
      expect(written).toBeGreaterThan(25);
      expect(written).toBeLessThan(35);
    }));

  it("has its records written in the order sent, when they are held back", () =>
    run(async (scene) => {
      const { connect, durationOf, running, topicId, world } = scene;
      await limit(running, "alice", { producer_byte_rate: 100 });
      const alice = await connect("alice");
      const sizes = [1_000, 1_000, 1, 100, 1];
      const all = async (): Promise<void> => {
        const sent = sizes.map((size) =>
          produce(alice, topicId, batchOf(world.clientRuntime, [new Uint8Array(size)])),
        );
        const offsets = (await Promise.all(sent)).map(({ baseOffset }) => baseOffset);
        expect(offsets).toEqual([0, 1, 2, 3, 4]);
      };
      const seconds = await durationOf(all);
      expect(seconds).toBeGreaterThan(19);
      // Clients give up after 30.
      expect(seconds).toBeLessThan(26);
    }));

  it("overtakes none of its records when the last quota is taken away meanwhile", () =>
    run(async (scene) => {
      const { connect, running, topicId, world } = scene;
      await limit(running, "alice", { producer_byte_rate: 100 });
      const alice = await connect("alice");
      const send = (size: number) =>
        produce(alice, topicId, batchOf(world.clientRuntime, [new Uint8Array(size)]));
      const sent = [send(1_000), send(1_000), send(1)];
      await world.clientRuntime.clock.sleep(1_000);
      await running.controller.submit("alterClientQuotas", {
        quotas: [
          { user: "alice", clientId: null, changes: [{ key: "producer_byte_rate", value: null }] },
        ],
        validateOnly: false,
      });
      sent.push(send(2));
      const offsets = (await Promise.all(sent)).map(({ baseOffset }) => baseOffset);
      expect(offsets).toEqual([0, 1, 2, 3]);
    }));

  it("may be limited for each connection alone", () =>
    run(async (scene) => {
      const { connect, durationOf, running } = scene;
      await limit(running, "alice", { connection_byte_rate: 1_000 });
      const clients = await Promise.all([connect("alice"), connect("alice")]);
      const all = () => Promise.all(clients.map((client) => write(scene, client, 10)));
      const seconds = await durationOf(all);
      expect(seconds).toBeGreaterThan(9);
      expect(seconds).toBeLessThan(11);
      const [first] = clients;
      expect(await durationOf(() => readAll(scene, first as WireClient, 5))).toBeGreaterThan(4);
    }));

  it("reads as fast as it may", () =>
    run(async (scene) => {
      const { connect, durationOf, running } = scene;
      const bob = await connect("bob");
      await write(scene, bob, 20);
      await limit(running, "alice", { consumer_byte_rate: 1_000 });
      const alice = await connect("alice");
      const seconds = await durationOf(() => readAll(scene, alice, 20));
      expect(seconds).toBeGreaterThan(19);
      expect(seconds).toBeLessThan(26);
      expect(await durationOf(() => readAll(scene, bob, 20))).toBeLessThan(1);
    }));

  it("keeps its place in a group: heartbeats and commits do not wait, not even on the same connection", () =>
    run(async (scene) => {
      const { connect, durationOf, running } = scene;
      await limit(running, "alice", { producer_byte_rate: 100, request_percentage: 1 });
      const alice = await connect("alice");
      const writing = durationOf(() => write(scene, alice, 1));
      const member = { groupId: "billing", memberId: "m", memberEpoch: 0, partitions: [] };
      const settings = {
        topics: ["orders"],
        pattern: null,
        instanceId: null,
        assignor: null,
        sessionTimeoutMs: 0,
        rebalanceTimeoutMs: 0,
      };
      const beat = async (): Promise<void> => {
        await alice.request("findCoordinator", { groupIds: ["billing"] });
        const joined = { ...member, maxWaitMs: 0, settings };
        expect((await alice.request("consumerGroupHeartbeat", joined)).error).toBe("NONE");
      };
      expect(await durationOf(beat)).toBeLessThan(1);
      // The longest that one request waits: clients give up after 30 seconds.
      expect(await writing).toBeGreaterThan(9);
      expect(await writing).toBeLessThan(11);
    }));

  it("gets its share of the broker's time", () =>
    run(
      async (scene) => {
        const { connect, durationOf, running } = scene;
        const alice = await connect("alice");
        const ask = async (): Promise<void> => {
          for (let count = 0; count < 100; count++) {
            await alice.request("describeCluster", {});
          }
        };
        const before = await durationOf(ask);
        await limit(running, "alice", { request_percentage: 1 });
        expect(await durationOf(ask)).toBeGreaterThan(before + 5);
      },
      { change: withWork },
    ));

  it("keeps no broker from stopping", () =>
    run(async (scene) => {
      const { connect, durationOf, running } = scene;
      await limit(running, "alice", { producer_byte_rate: 100 });
      const alice = await connect("alice");
      const writing = write(scene, alice, 1);
      await scene.world.clientRuntime.clock.sleep(1_000);
      expect(await durationOf(() => running.broker.stop())).toBeLessThan(2);
      await writing;
    }));

  it("waits in Kafka's protocol, too", () =>
    run(async (scene) => {
      const { durationOf, running, world } = scene;
      await limit(running, "*", { producer_byte_rate: 1_000, consumer_byte_rate: 1_000 });
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      await logInByKafka(world, kafka, "alice");
      const send = async (): Promise<void> => {
        const records = [batchOf(world.clientRuntime, [KILOBYTE])];
        const topicData = [{ name: "orders", partitionData: [{ index: 0, records }] }];
        const sent = await kafka.request("produce", { acks: -1, timeoutMs: 1_000, topicData }, 12);
        expect(sent.responses[0]?.partitionResponses[0]?.errorCode).toBe(0);
      };
      const many = async (): Promise<void> => {
        for (let count = 0; count < 5; count++) {
          await send();
        }
      };
      // The last response does not wait.
      expect(await durationOf(many)).toBeGreaterThan(3);
      const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }];
      const request = { maxWaitMs: 0, minBytes: 1, topics: [{ topic: "orders", partitions }] };
      /** Whether there were records. */
      const read = async (): Promise<boolean> => {
        const { responses } = await kafka.request("fetch", request, 12);
        const [partition] = responses[0]?.partitions ?? [];
        expect(partition).toMatchObject({ errorCode: 0, highWatermark: 5 });
        return (partition?.records?.[0]?.length ?? 0) > 0;
      };
      const readFive = async (): Promise<void> => {
        for (let count = 0; count < 5; count += (await read()) ? 1 : 0);
      };
      expect(await durationOf(readFive)).toBeGreaterThan(3);
      await limit(running, "*", { consumer_byte_rate: 100 });
      expect(await read()).toBe(true);
      // Answers come in the order of the requests: members of groups must not lose their partitions.
      expect(await durationOf(read)).toBeLessThan(2);
      const beat = { groupId: "billing", generationId: 1, memberId: "m" };
      const fetching = read();
      expect(await durationOf(() => kafka.request("heartbeat", beat))).toBeLessThan(0.5);
      expect(await fetching).toBe(false);
    }));

  it("tells Kafka's clients their throttle time at once, and delays their next request", () =>
    run(async ({ durationOf, running, world }) => {
      await limit(running, "*", { producer_byte_rate: 1_000, consumer_byte_rate: 1_000 });
      const kafka = await KafkaClient.open(world.clientRuntime.network);
      await logInByKafka(world, kafka, "alice");
      const records = [batchOf(world.clientRuntime, [new Uint8Array(5_000)])];
      const topicData = [{ name: "orders", partitionData: [{ index: 0, records }] }];
      const send = async (): Promise<void> => {
        const sent = await kafka.request("produce", { acks: -1, timeoutMs: 1_000, topicData }, 12);
        expect(sent.throttleTimeMs).toBeGreaterThan(3_500);
      };
      expect(await durationOf(send)).toBeLessThan(0.5);
      const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }];
      const request = { maxWaitMs: 0, minBytes: 1, topics: [{ topic: "orders", partitions }] };
      const read = async (): Promise<number> =>
        (await kafka.request("fetch", request, 12)).throttleTimeMs;
      const readThrottled = async () => expect(await read()).toBeGreaterThan(3_500);
      expect(await durationOf(readThrottled)).toBeGreaterThan(3.5);
      await limit(running, "*", { consumer_byte_rate: 1_000_000 });
      expect(await read()).toBe(0);
    }));
});

describe("a user with a quota of connections", () => {
  it("has no more on a broker; the next one waits until another is closed", () =>
    run(async ({ connect, running }) => {
      await limit(running, "alice", { max_connections: 2 });
      const [first] = [await connect("alice"), await connect("alice")];
      await expect(connect("alice")).rejects.toThrow("THROTTLING_QUOTA_EXCEEDED: alice has 2");
      await connect("bob");
      first?.connection.close(1000, "");
      await first?.closed;
      await connect("alice");
    }));
});
