import { expect, it, vi } from "vitest";
import { codeOf, inWorld, type World } from "../test-support/world.js";
import { DIALS_AT_ONCE } from "./shared-dials.js";

const WORKERS = 90;

/** Returns a client that counts its dials, and a request on a channel that is repeated until it succeeds. */
function counting(world: World) {
  const { network } = world.runtime();
  const dials = { total: 0, running: 0, most: 0 };
  const dial = (...given) => {
    dials.total++;
    dials.most = Math.max(dials.most, ++dials.running);
    // After a quick refusal, the channels would share the failed request for metadata, and not dial.
    const refuseSlowly = (error) => world.simulation.sleep(1_500).then(() => Promise.reject(error));
    return network
      .dial(...given)
      .catch(refuseSlowly)
      .finally(() => dials.running--);
  };
  const client = world.client({ runtime: world.runtime({ network: { ...network, dial } }) });
  // `client.retry` would wait for metadata, and so dial less often than a worker does.
  const ask = (channel: string) =>
    client.request({ nodeId: 1 }, "describeCluster", {}, { channel }).catch(async (error) => {
      if (error.code === "CLOSED") {
        throw error;
      }
      await world.simulation.sleep(100);
      return ask(channel);
    });
  const work = () => Array.from({ length: WORKERS }, (_, index) => ask(`queue-${index}`));
  return { ask, client, dials, work };
}

it("dials a broker that is down about as often for many channels as for one, and all return", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    const { dials, work } = counting(world);
    await Promise.all(work());
    await broker.stop();
    await world.simulation.sleep(100);
    const returned = Promise.all(work());
    await world.simulation.sleep(5_000);
    dials.total = 0;
    await world.simulation.sleep(60_000);
    // One line of dials goes to the node, and one searches for metadata. Each pauses for at least 0.5 s.
    expect(dials.total).toBeLessThan(250);
    await world.broker("broker");
    expect(await returned).toHaveLength(WORKERS);
  }));

it("opens a bounded number of connections at once, and that of the sends first", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    const { ask, client, dials, work } = counting(world);
    await client.metadata.refresh([]);
    broker.connections[0]?.terminate();
    await world.simulation.sleep(2_000);
    let returned = 0;
    const workers = work().map((each) => each.then(() => returned++));
    await ask("default");
    expect(returned).toBeLessThan(2 * DIALS_AT_ONCE);
    await Promise.all(workers);
    expect(dials.most).toBeLessThanOrEqual(DIALS_AT_ONCE);
  }));

it("ends the channels that wait for a dial when the client closes", () =>
  inWorld(async (world) => {
    const broker = await world.broker("broker");
    const { client, dials, work } = counting(world);
    await client.metadata.refresh([]);
    await broker.stop();
    const codes = Promise.all(work().map(codeOf));
    await world.simulation.sleep(5_000);
    await client.close();
    expect(new Set(await codes)).toEqual(new Set(["CLOSED"]));
    const { total } = dials;
    await world.simulation.sleep(5_000);
    expect(dials.total).toBe(total);
  }));

it("asks for no metadata while its channels wait for their turn at a broker that answers", () =>
  inWorld(async (world) => {
    await world.broker("broker");
    const { network } = world.runtime();
    const dial = (...given) => world.simulation.sleep(700).then(() => network.dial(...given));
    const client = world.client({ runtime: world.runtime({ network: { ...network, dial } }) });
    await client.metadata.refresh([]);
    const refresh = vi.spyOn(client.metadata, "refresh");
    await Promise.all(
      Array.from({ length: WORKERS }, (_, index) =>
        client.request({ nodeId: 1 }, "describeCluster", {}, { channel: `queue-${index}` }),
      ),
    );
    expect(refresh).not.toHaveBeenCalled();
  }));
