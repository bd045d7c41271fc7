// A removal whose response is lost is repeated at another broker, and must leave later jobs alone.

import { defineQueue, MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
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
    async ({ client, connect, warnings }) => {
      const queue = client.queue(mails);
      await queue.add(1);
      const held = [];
      const clearing = await failingOnce(connect(), async (send) => held.push(send));
      expect(await clearing.clear()).toBe(1);
      await queue.add(2);
      await expect(held[0]()).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
      expect(await queue.counts()).toMatchObject({ waiting: 1 });
      expect(warnings.join()).toContain("no broker remembers");
    },
    { nodes: 3 },
  ));
