import { expect, it } from "vitest";
import type { FakeHandler } from "../test-support/fake-broker.js";
import { codeOf, inWorld } from "../test-support/world.js";

it("replaces a connection that is dead while its broker lives, within seconds", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    const client = world.client();
    await client.request("any", "describeCluster", {});
    const [forgotten] = broker.connections;
    for (const api of ["describeCluster", "metadata"] as const) {
      const handler = broker.handlers[api] as FakeHandler;
      broker.handlers[api] = (request) =>
        request.connection === forgotten ? "none" : handler(request);
    }
    const startMs = world.simulation.nowMs;
    await client.retry(() => client.request("any", "describeCluster", {}));
    expect(world.simulation.nowMs - startMs).toBeLessThan(5_000);
  }));

it("keeps a connection on which only one request is slow", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    broker.handlers.describeCluster = async () => {
      await world.simulation.sleep(20_000);
      return { body: broker.describeCluster() };
    };
    expect(await codeOf(world.client().request("any", "describeCluster", {}))).toBe("none");
    expect(broker.connections).toHaveLength(1);
  }));

it("keeps the connection to a broker that is frozen for a while", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    const client = world.client();
    await client.request("any", "describeCluster", {});
    const thaw = world.simulation.sleep(8_000);
    for (const api of ["describeCluster", "hello", "metadata"] as const) {
      const handler = broker.handlers[api] as FakeHandler;
      broker.handlers[api] = (request) => thaw.then(() => handler(request));
    }
    expect(await codeOf(client.request("any", "describeCluster", {}))).toBe("none");
  }));

it("keeps the connection for other calls when one call's short timeout ends", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    const client = world.client();
    await client.request("any", "describeCluster", {});
    broker.handlers.describeCluster = async () => {
      await world.simulation.sleep(200);
      return { body: broker.describeCluster() };
    };
    const calls = [{}, { timeoutMs: 50 }].map((options) =>
      codeOf(client.request("any", "describeCluster", {}, options)),
    );
    expect(await Promise.all(calls)).toEqual(["none", "REQUEST_TIMED_OUT"]);
    expect(broker.connections).toHaveLength(1);
  }));

it("replaces a dead connection although each call has a short timeout", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    const client = world.client();
    await client.request("any", "describeCluster", {});
    const [dead] = broker.connections;
    broker.handlers.describeCluster = ({ connection }) =>
      connection === dead ? "none" : { body: broker.describeCluster() };
    const codes = [];
    while (codes.length < 12) {
      codes.push(await codeOf(client.request("any", "describeCluster", {}, { timeoutMs: 200 })));
    }
    expect([codes[0], codes.at(-1)]).toEqual(["REQUEST_TIMED_OUT", "none"]);
  }));
