import { encodeCbor, encodeRequest, PRE_HELLO_FRAME_BYTES_MAX } from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { Door } from "../testing/door.js";
import {
  BROKER_URL,
  batchOf,
  createTopic,
  fetchRequest,
  produce,
  World,
  wanted,
  withWork,
} from "../testing/simulated-broker.js";
import { WireClient } from "../testing/wire-client.js";

const hello = (rest: object = {}) => ({ software: "s", softwareVersion: "1", ...rest });

describe("a connection", () => {
  it("must say hello first", () =>
    World.run(async ({ world }) => {
      const client = await WireClient.connect(world.clientRuntime.network, BROKER_URL);
      const answer = await client.request("metadata", { topics: null, topicIds: [] });
      expect(answer.error).toBe("ILLEGAL_SASL_STATE");
      expect((await client.closed).code).toBe(1008);
      expect(world.logLines.some((line) => line.includes("first request must be hello"))).toBe(
        true,
      );
    }));

  it.each([
    ["millrace-js", "0.10.0", "UNSUPPORTED_VERSION"],
    ["millrace-js", "0.1.3", "UNSUPPORTED_VERSION"],
    ["millrace-js", "0.11.0", "NONE"],
    ["millrace-js", "1.2.0", "NONE"],
    ["millrace-doctor", "0", "NONE"],
    ["another-client", "0.1.0", "NONE"],
  ])("of %s %s gets %s for its hello", (software, softwareVersion, error) =>
    World.run(async ({ world }) => {
      const client = await WireClient.connect(world.clientRuntime.network, BROKER_URL);
      const answer = await client.request("hello", hello({ software, softwareVersion }));
      expect(answer.error).toBe(error);
    }),
  );

  it("has a deadline for hello", () =>
    World.run(async ({ world }) => {
      const client = await WireClient.connect(world.clientRuntime.network, BROKER_URL);
      const startedMs = world.simulation.nowMs;
      expect((await client.closed).reason).toBe("no hello in time");
      expect(world.simulation.nowMs - startedMs).toBeGreaterThanOrEqual(9_999);
    }));

  it("may send little before hello", () =>
    World.run(async ({ world }) => {
      const client = await WireClient.connect(world.clientRuntime.network, BROKER_URL);
      client.connection.send([new Uint8Array(PRE_HELLO_FRAME_BYTES_MAX + 1)]);
      expect((await client.closed).code).toBe(1009);
    }));

  it.each([
    ["garbage", new Uint8Array([0xff, 0xff, 0xff]), []],
    ["nothing", new Uint8Array(0), []],
    ["a map", encodeCbor({ a: 1 }), []],
    ["a list without an id", encodeCbor([18, 0]), []],
    ["a short list", encodeCbor([18, 0, 7]), [7]],
    ["a cut item", encodeCbor([18, 0, 7, hello()]).subarray(0, 10), [7]],
    ["trailing bytes", new Uint8Array([...encodeCbor([18, 0, 7, hello()]), 0]), [7]],
    ["a lying length", new Uint8Array([0x9b, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff]), []],
    ["deep nesting", new Uint8Array(12_000).fill(0x81), []],
    ["a float for an id", new Uint8Array([0x84, 0x12, 0, 0xf9, 0x3e, 0, 0xa0]), []],
    ["an id that is too large", encodeCbor([18, 0, 2 ** 31, hello()]), []],
    ["a float", new Uint8Array([0x84, 0x12, 0, 7, 0xa1, 0x61, 0x61, 0xf9, 0x3e, 0]), [7]],
    [
      "a dangerous key",
      new Uint8Array([0x84, 0x12, 0, 7, 0xa1, 0x69, ...Buffer.from("__proto__"), 0]),
      [7],
    ],
  ])("ends with %s, with the reason in the log, and harms no other request", (_what, bytes, ids) =>
    World.run(async ({ world, client }) => {
      const hostile = await world.client();
      // Whatever is wrong, a poll with the id 0 has not failed.
      const poll = fetchRequest([], { maxWaitMs: 60_000 });
      hostile.connection.send(encodeRequest("fetch", 0, poll));
      hostile.answered.length = 0;
      hostile.connection.send([bytes]);
      expect((await hostile.closed).code).toBe(1002);
      expect(hostile.answered).toEqual(ids);
      expect(world.logLines.some((line) => line.includes("malformed frame"))).toBe(true);
      expect((await client.request("describeCluster", {})).error).toBe("NONE");
    }),
  );

  it("goes on after an unknown API, an unknown version and a body that does not fit", () =>
    World.run(async ({ client }) => {
      const send = (correlationId: number, item: unknown[]) =>
        client.exchange("hello", correlationId, [encodeCbor(item)]);
      expect((await send(500, [999, 0, 500, {}])).error).toBe("UNSUPPORTED_VERSION");
      expect((await send(501, [3, 9, 501, {}])).error).toBe("UNSUPPORTED_VERSION");
      const unfit = await send(502, [3, 0, 502, { topics: 5 }]);
      expect(unfit).toMatchObject({ error: "INVALID_REQUEST" });
      expect(unfit.message).toContain("body/topics");
      expect((await client.request("describeCluster", {})).error).toBe("NONE");
    }));

  it("is closed when it is idle for long, and not while it waits for an answer", () =>
    World.run(
      async ({ world, client }) => {
        const topicId = await createTopic(client, "t");
        const waiting = await world.client();
        const fetch = waiting.request(
          "fetch",
          fetchRequest([wanted(topicId)], { maxWaitMs: 30_000 }),
        );
        expect((await client.closed).reason).toBe("idle");
        expect((await fetch).error).toBe("NONE");
      },
      { "connections.max.idle.ms": "5000" },
    ));

  it("stays open through pauses between whole requests", () =>
    World.run(
      async ({ world, client }) => {
        for (let count = 0; count < 3; count++) {
          await world.simulation.sleep(2_000);
          expect((await client.request("describeCluster", {})).error).toBe("NONE");
        }
      },
      {
        "connection.hello.timeout.ms": "1500",
        "connection.partial.message.timeout.ms": "1500",
        "connections.max.idle.ms": "4000",
      },
    ));

  it("is served when it reads more than its output bound, late but steadily", () =>
    World.run(
      async ({ world, client }) => {
        const topicId = await createTopic(client, "t");
        const machine = world.simulation.node("client");
        await produce(client, topicId, batchOf(machine.runtime(), [new Uint8Array(200_000)]));
        world.simulation.network.setLine(machine, { bytesPerMs: 200 });
        const fetches = [1, 2, 3].map(() =>
          client.request("fetch", fetchRequest([wanted(topicId)])),
        );
        for (const { records } of await Promise.all(fetches)) {
          expect(records.length).toBeGreaterThan(200_000);
        }
      },
      { "connection.max.output.bytes": "65536", "connection.output.timeout.ms": "1500" },
    ));

  it("escapes what clients say about themselves", () =>
    World.run(async ({ world, client }) => {
      await client.hello({ clientId: "evil\n\u001b[31m{}", software: "x\r\n" });
      await client.request("createTopics", { topics: [], validateOnly: true, timeoutMs: 1 });
      await client.request("initProducerId", {
        transactionalId: "secret-payload",
        producerId: -1,
        producerEpoch: -1,
        transactionTimeoutMs: 0,
        groupId: null,
      });
      const all = world.logLines.join("\n");
      expect(all).toContain("evil\\\\n");
      expect(all).not.toContain("\u001b");
      expect(all).not.toContain("secret-payload");
    }));

  it("waits a turn or two, however many requests of others came before", () => {
    const door = new Door();
    return World.run(
      async () => {
        const answers: string[] = [];
        const greedy = Array.from({ length: 6 }, (_, number) =>
          door.enter({ send: () => void answers.push(`greedy ${number}`) }),
        );
        const modest = door.enter({ send: () => void answers.push("modest") });
        const request = joined(encodeRequest("describeCluster", 1, {}));
        // As if one look at the sockets had found all of them.
        for (const client of greedy) {
          for (let count = 0; count < 250; count++) {
            client.onMessage(request);
          }
        }
        modest.onMessage(request);
        await Promise.all([...greedy, modest].map((client) => client.whenIdle()));
        expect(answers).toHaveLength(1_501);
        expect(answers.indexOf("modest")).toBeLessThan(50);
      },
      {},
      { change: (runtime) => door.change(withWork(runtime)) },
    );
  });

  it("keeps nobody out with long polls, however large they are", () => {
    const door = new Door();
    return World.run(
      async ({ client }) => {
        const topicId = await createTopic(client, "t");
        const usedBefore = door.queuedBytes;
        const poller = door.enter({});
        const forgotten = Array.from({ length: 1_000 }, (_, partition) => ({ topicId, partition }));
        const poll = fetchRequest([wanted(topicId)], { maxWaitMs: 60_000, forgotten });
        for (let count = 0; count < 50; count++) {
          poller.onMessage(joined(encodeRequest("fetch", count, poll)));
        }
        expect(door.queuedBytes - usedBefore).toBe(50 * 256);
        await poller.whenIdle();
        expect(door.queuedBytes).toBe(usedBefore);
      },
      {},
      { change: door.change },
    );
  });

  it("lets answers overtake each other", () =>
    World.run(async ({ world, client }) => {
      const topicId = await createTopic(client, "t");
      const slow = client.request("fetch", fetchRequest([wanted(topicId)], { maxWaitMs: 5000 }));
      const startedMs = world.simulation.nowMs;
      await client.request("describeCluster", {});
      expect(world.simulation.nowMs - startedMs).toBeLessThan(1000);
      expect((await slow).error).toBe("NONE");
    }));

  it("is not read from beyond its credits, and its long polls end for that", () => {
    const door = new Door();
    return World.run(
      async ({ client, world }) => {
        const topicId = await createTopic(client, "t");
        const reading: string[] = [];
        const answers: string[] = [];
        const greedy = door.enter({
          send: () => void answers.push("answer"),
          pauseReading: () => void reading.push("paused"),
          resumeReading: () => void reading.push("resumed"),
        });
        const poll = fetchRequest([wanted(topicId)], { maxWaitMs: 2 ** 31 - 1 });
        const send = (count: number): void => {
          for (let left = count; left > 0; left--) {
            greedy.onMessage(joined(encodeRequest("fetch", 1, poll)));
          }
        };
        send(8);
        expect(reading).toEqual([]);
        send(1);
        expect(reading).toEqual(["paused"]);
        await world.simulation.sleep(100);
        expect(answers).toHaveLength(8);
        expect(reading).toEqual(["paused", "resumed"]);
      },
      { "connection.max.in.flight.requests": "8" },
      { change: door.change },
    );
  });

  it("is refused with BROKER_OVERLOADED beyond the broker's budget, and served again later", () =>
    World.run(
      async ({ world, client, running }) => {
        const topicId = await createTopic(client, "t");
        expect(running.broker.status).toBe("running");
        const batch = () => batchOf(world.clientRuntime, [new Uint8Array(100_000)]);
        const clients = await Promise.all(Array.from({ length: 40 }, () => world.client()));
        const outcomes = await Promise.all(
          clients.map((each) =>
            produce(each, topicId, batch()).then(
              (produced) => produced.errorCode,
              (error: Error) => error.message,
            ),
          ),
        );
        const refused = outcomes.filter((outcome) => String(outcome).includes("BROKER_OVERLOADED"));
        expect(outcomes.filter((outcome) => outcome === 0).length).toBeGreaterThan(5);
        expect(refused.length).toBeGreaterThan(0);
        expect(refused.length + outcomes.filter((outcome) => outcome === 0).length).toBe(40);
        expect((await produce(client, topicId, batch())).errorCode).toBe(0);
      },
      {
        "queued.max.request.bytes": "1200000",
        "connection.max.in.flight.bytes": "1100000",
      },
    ));

  it("that never reads is cut, and costs the broker no more than its output bound", () =>
    World.run(
      async ({ world, client }) => {
        const topicId = await createTopic(client, "t");
        for (let index = 0; index < 20; index++) {
          await produce(client, topicId, batchOf(world.clientRuntime, [new Uint8Array(100_000)]));
        }
        const deaf = await world.client();
        deaf.connection.pauseReading();
        for (let index = 0; index < 50; index++) {
          deaf.connection.send(
            encodeRequest("fetch", index + 100, fetchRequest([wanted(topicId)])),
          );
        }
        await deaf.closed;
        expect(world.logLines.some((line) => line.includes("does not read its responses"))).toBe(
          true,
        );
        expect((await client.request("describeCluster", {})).error).toBe("NONE");
      },
      { "connection.max.output.bytes": "65536", "connection.output.timeout.ms": "5000" },
    ));

  it("serves nothing that it sent behind a malformed frame, however much waits", () => {
    const door = new Door();
    return World.run(
      async ({ client }) => {
        const accepted = { bufferedBytes: 0 };
        const hostile = door.enter(accepted);
        const usedBefore = door.queuedBytes;
        const topics = [{ name: "late", partitions: 1, replicationFactor: 1, config: {} }];
        const create = { topics, validateOnly: false, timeoutMs: 1_000 };
        accepted.bufferedBytes = 1_000_000_000;
        hostile.onMessage(new Uint8Array([0xff]));
        hostile.onMessage(joined(encodeRequest("createTopics", 7, create)));
        expect(door.queuedBytes).toBeGreaterThan(usedBefore);
        accepted.bufferedBytes = 0;
        hostile.onDrain();
        await hostile.whenIdle();
        const { body } = await client.request("metadata", { topics: null, topicIds: [] });
        expect(body.topics.map(({ name }) => name)).not.toContain("late");
        expect(door.queuedBytes).toBe(usedBefore);
      },
      {},
      { change: door.change },
    );
  });
});
