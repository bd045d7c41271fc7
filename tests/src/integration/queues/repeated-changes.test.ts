// A removal whose response is lost is repeated at another broker, and must leave later jobs alone.

import { defineQueue, MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it } from "vitest";
import { punctualMachine } from "../../harnesses/sim/everything/machines.js";
import { simulated } from "../sdk/sdk-world.js";

const mails = defineQueue("mails", { partitions: 3 });
const debounced = { id: "a", delayMs: "1h", replace: true };

/** `first` gets the client's first change, which then fails. Each request goes to the next broker. */
async function failingOnce(client, first) {
  const { brokers } = await client.admin().describeCluster();
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  let count = 0;
  cluster.request = async (target, api, ...rest) => {
    if (!["changeJob", "sweepJobs"].includes(api)) {
      return await request(target, api, ...rest);
    }
    const { nodeId } = brokers[count++ % brokers.length];
    const send = () => request({ nodeId }, api, ...rest);
    return count > 1
      ? await send()
      : await first(send).then(() => Promise.reject(new MillraceError("NETWORK_EXCEPTION")));
  };
  return client.queue(mails);
}

it.each([1, 3])("clear and remove change nothing twice on %i brokers", (nodes) =>
  simulated(
    async ({ client, connect, warnings }) => {
      const queue = client.queue(mails);
      await Promise.all([1, 2, 3].map((job) => queue.add(job)));
      const clearing = await failingOnce(connect(), (send) => send().then(() => queue.add(4)));
      expect(await clearing.clear()).toBe(3);
      await queue.add(5, debounced);
      const removing = await failingOnce(connect(), (send) =>
        send().then(() => queue.add(6, debounced)),
      );
      expect(await removing.remove("a")).toBe(true);
      expect(await queue.counts()).toMatchObject({ waiting: 1, delayed: 1 });
      expect(warnings.filter((it) => it.includes("no broker remembers"))).toEqual([]);
    },
    { nodes },
  ),
);

it("refuses a request that arrives after its repeat", () =>
  simulated(
    async ({ client, warnings }) => {
      const queue = client.queue(mails);
      await queue.add(1);
      const held = [];
      const clearing = await failingOnce(client, async (send) => held.push(send));
      expect(await clearing.clear()).toBe(1);
      await queue.add(2);
      await expect(held[0]()).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
      expect(await queue.counts()).toMatchObject({ waiting: 1 });
      expect(warnings.join()).toContain("no broker remembers");
    },
    { nodes: 3 },
  ));

describe.each([
  ["clear", "waiting", (queue) => queue.clear(), {}],
  ["clear", "delayed", (queue) => queue.clear(), debounced],
  ["remove", "waiting", (queue) => queue.remove("a"), { ...debounced, delayMs: 1 }],
  ["remove", "delayed", (queue) => queue.remove("a"), debounced],
])("%s of a %s job, when the answering broker dies", (_, state, remove, options) => {
  /** Adds a job, and returns a queue whose first change meets a crash of all brokers. */
  async function crashing({ client, connect, sleep, world }, isServed) {
    punctualMachine(world.simulation, "app-0");
    const add = (job) =>
      client
        .queue(mails)
        .add(job, options)
        .then(() => sleep(5_000));
    await add(1);
    // The clock of the client that removes is an hour ahead.
    punctualMachine(world.simulation, "app-1").clock.jump(3_600_000);
    return await failingOnce(connect(), async (send) => {
      if (isServed) {
        await send();
      }
      for (const host of world.prod.host.hosts) {
        host.crash({}, 500);
      }
      await sleep(5_000);
      if (isServed) {
        await add(2);
      }
    });
  }

  it.each([1, 3])("keeps a later job on %i brokers", (nodes) =>
    simulated(
      async (scene) => {
        const queue = await crashing(scene, true);
        await expect(remove(queue)).rejects.toMatchObject({ code: "REMOVAL_OUTCOME_UNKNOWN" });
        expect(await queue.counts()).toMatchObject({ [state]: 1 });
      },
      { nodes },
    ),
  );

  it("succeeds without a later job", () =>
    simulated(
      async (scene) => {
        const queue = await crashing(scene, false);
        expect(Number(await remove(queue))).toBe(1);
        expect(await queue.counts()).toMatchObject({ [state]: 0 });
      },
      { nodes: 3 },
    ));
});
