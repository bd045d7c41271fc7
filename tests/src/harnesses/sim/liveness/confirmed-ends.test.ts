// Only the current leader names an end. The last surviving broker still serves, and says what it cannot know.

import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { KafkaClient } from "../everything/users/kafka-client.js";
import { Cluster, urlOf } from "./cluster.js";

async function withTopic(play, planted = {}) {
  const simulation = new Simulation({ seed: 1 });
  const cluster = new Cluster({
    simulation,
    brokers: 3,
    planted,
    isUncached: true,
    log: undefined,
  });
  await simulation.run(async () => {
    await cluster.start();
    const shop = simulation.node("shop");
    const connect = (member) =>
      new Millrace({ runtime: shop.runtime(), logger: silentLogger, bootstrap: urlOf(member) });
    await cluster.command((admin) =>
      admin.createTopic("orders", {
        partitions: 1,
        replicationFactor: 3,
        config: { "retention.ms": "7d" },
      }),
    );
    await cluster.untilHealthy();
    const { partitions } = await cluster.command((_, raw) => raw.metadata.topic("orders"));
    const leader = cluster.members.find(({ nodeId }) => nodeId === partitions[0].leaderId);
    const others = cluster.members.filter((member) => member !== leader);
    const send = (key) => connect(others[0]).producer().send({ topic: "orders", key, value: "1" });
    await send("a");
    const client = connect(leader);
    /** Returns the keys, followed by the code of the loop's error. */
    const read = async (options = {}, untilOf = async () => "end") => {
      await using consumer = client.consumer({ topics: "orders", from: "earliest", ...options });
      const seen = [];
      try {
        for await (const record of consumer.records({ until: await untilOf(consumer) })) {
          seen.push(record.keyText());
        }
      } catch (error) {
        seen.push(error.code);
      }
      return seen;
    };
    const page = async () => {
      const { body } = await shop.request(
        `http://${leader.machine.name}:9092/v1/topics/orders?offset=earliest`,
      );
      return JSON.parse(body);
    };
    const kafka = new KafkaClient(shop.runtime(), [leader.machine.name]);
    await play({ client, cluster, kafka, leader, others, page, read, send, simulation });
  });
}

it("finds the successor of a leader that is cut off from all brokers", () =>
  withTopic(async ({ client, leader, others, page, read, send, simulation }) => {
    await read();
    const table = client.table("orders");
    await table.ready();
    for (const { machine } of others) {
      simulation.network.partition(machine, leader.machine);
    }
    await send("b");
    const [keys, { upToDate }] = await Promise.all([
      read(),
      page().catch(() => ({})),
      table.ready(),
    ]);
    expect(keys).toEqual(["a", "b"]);
    expect(upToDate).not.toBe(true);
    expect(table.size).toBe(2);
  }));

it("does not wait for one frozen replica", () =>
  withTopic(async ({ others, page, read, simulation }) => {
    await read();
    others[0].machine.pause(5_000);
    const startMs = simulation.nowMs;
    expect(await read()).toEqual(["a"]);
    expect((await page()).upToDate).toBe(true);
    expect(simulation.nowMs - startMs).toBeLessThan(200);
  }));

/** Runs before each `leaderEpochs` request of any broker. */
const beforeChecks = (listener) => ({
  changeBroker: ({ nodes, ...parts }) => {
    const request = async (nodeId, api, ...rest) => {
      if (api === "leaderEpochs") {
        listener(nodeId);
      }
      return await nodes.request(nodeId, api, ...rest);
    };
    return { ...parts, nodes: { links: nodes.links, onLost: (it) => nodes.onLost(it), request } };
  },
});

it("asks each replica once for a read to the end, and never for other reads", () => {
  const asked = [];
  return withTopic(
    async ({ others, read }) => {
      expect(await read({}, () => ({ offset: 1 }))).toEqual(["a"]);
      expect(asked).toEqual([]);
      expect(await read()).toEqual(["a"]);
      expect(asked.toSorted((one, other) => one - other)).toEqual(
        others.map(({ nodeId }) => nodeId),
      );
    },
    beforeChecks((nodeId) => asked.push(nodeId)),
  );
});

it("asks the controller if the other replicas fail to answer", () =>
  withTopic(
    async ({ page, read }) => {
      expect(await read()).toEqual(["a"]);
      expect((await page()).upToDate).toBe(true);
    },
    beforeChecks(() => {
      throw new Error("unsupported");
    }),
  ));

it("reads from another replica if one file of the leader is unreadable", () =>
  withTopic(async ({ cluster, leader, read, simulation }) => {
    leader.machine.disk.impair({ kind: "read", code: "IO_ERROR", inPath: "orders-0" });
    const startMs = simulation.nowMs;
    expect(await read()).toEqual(["a"]);
    expect(simulation.nowMs - startMs).toBeLessThan(10_000);
    leader.machine.disk.impair(undefined);
    await cluster.untilHealthy();
  }));

describe("the last surviving broker", () => {
  const withSurvivor = (play) =>
    withTopic(async (scene) => {
      for (const { host } of scene.others) {
        host.crash({}, 60_000);
      }
      await scene.simulation.sleep(5_000);
      await play(scene);
    });

  it("delivers its records, and then fails the loop", () =>
    withSurvivor(async ({ read }) => {
      const failed = ["a", "UNCONFIRMED_END"];
      expect(await read()).toEqual(failed);
      expect(await read({}, () => ({ timestamp: 2 ** 50 }))).toEqual(failed);
      expect(await read({}, (consumer) => consumer.endOffsets())).toEqual(failed);
    }));

  it("ends a loop at once if its end is accepted", () =>
    withSurvivor(async ({ read, simulation }) => {
      const startMs = simulation.nowMs;
      expect(await read({ onUnconfirmedEnd: "accept" })).toEqual(["a"]);
      expect(simulation.nowMs - startMs).toBeLessThan(1_000);
    }));

  it("uses its own end for latest and for the lag", () =>
    withSurvivor(async ({ client, kafka, page }) => {
      expect(await client.admin().listOffsets("orders", "latest")).toMatchObject([
        { offset: 1, isUnconfirmed: true },
      ]);
      expect(await client.consumer({ topics: "orders" }).lag()).toMatchObject([
        { position: 1, lag: 0 },
      ]);
      expect(await kafka.endOffset("orders", 0)).toBe(1);
      expect(await page()).toMatchObject({ records: [{ key: "a" }], upToDate: false });
    }));

  it("makes a table ready only by consent, or when the others are back", () =>
    withSurvivor(async ({ client, cluster }) => {
      const accepting = client.table("orders", { onUnconfirmedEnd: "accept" });
      await accepting.ready();
      expect(accepting.get("a")).toBe(1);
      const table = client.table("orders");
      await expect(table.ready()).rejects.toMatchObject({ code: "UNCONFIRMED_END" });
      await cluster.untilHealthy();
      await table.ready();
      expect(table.get("a")).toBe(1);
    }));
});
