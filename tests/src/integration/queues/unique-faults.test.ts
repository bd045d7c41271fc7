// Unique jobs through lost responses, late writes, outages and mixed releases.

import { defineQueue, isDefinite, json, MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it } from "vitest";
import { withMethod } from "../../harnesses/sim/cluster/planted-bugs.js";
import { simulated } from "../sdk/sdk-world.js";

const pages = defineQueue("pages", { result: json() });
const unique = { id: "page", unique: true };
const ids = Array.from({ length: 12 }, (_, index) => `page-${index}`);

/** `around` gets each of the client's requests for unique jobs, with its number. */
function intercepted(client, around) {
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  let count = 0;
  cluster.request = (...parts) =>
    parts[1] === "addUniqueJobs" ? around(() => request(...parts), ++count) : request(...parts);
  return client.queue(pages);
}

/** `around` gets each request of this name between two brokers. */
const betweenBrokers = (api: string, around) => ({
  changeBroker(parts) {
    const send = (request) => () => parts.nodes.request(...request);
    const request = (...given) => (given[1] === api ? around(send(given)) : send(given)());
    return { ...parts, nodes: withMethod(parts.nodes, "request", request) };
  },
});

const lost = () => Promise.reject(new MillraceError("REQUEST_TIMED_OUT"));

describe.each([1, 3])("after a lost response and a power cut of %i brokers", (nodes) => {
  it.each([
    ["is done", 0, (queue) => queue.result("page"), ["first"]],
    ["was delayed and is done", 50, (queue) => queue.result("page"), ["first"]],
    ["is cancelled", 4_000, (queue) => queue.cancel("page"), []],
  ])("a job that %s is neither a duplicate nor stored again", (_, delayMs, end, expected) =>
    simulated(
      async ({ client, connect, sleep, world }) => {
        const queue = client.queue(pages);
        const runs = [];
        void queue.work(({ data }) => runs.push(data));
        const sender = intercepted(connect(), async (send, count) => {
          const response = await send();
          if (count > 1) {
            return response;
          }
          await end(queue);
          await queue.add("second", unique);
          await sleep(1_000);
          for (const host of world.prod.host.hosts) {
            host.crash({ powerLoss: true }, 500);
          }
          return await lost();
        });
        await queue.add("", { id: "other", unique: true, delayMs: "1d" });
        expect(await sender.add("first", { ...unique, delayMs })).toMatchObject({
          duplicate: false,
        });
        await sleep(10_000);
        expect(runs).toEqual([...expected, "second"]);
      },
      { nodes },
    ),
  );
});

it("concurrent adds share their requests", () =>
  simulated(async ({ client }) => {
    let requests = 0;
    const queue = intercepted(client, (send, count) => {
      requests = count;
      return send();
    });
    await Promise.all(ids.map((id) => queue.add(id, { id, unique: true })));
    expect(requests).toBe(1);
  }));

it("the delay log refuses a write that arrives after the next check", () => {
  const held = [];
  const planted = betweenBrokers("storeDelayedJobs", (send) => held.push(send) && lost());
  return simulated(
    async ({ client, sleep }) => {
      const queue = client.queue(pages);
      const stop = new AbortController();
      const options = { unique: true, delayMs: "1h", signal: stop.signal };
      const adding = Promise.allSettled(ids.map((id) => queue.add(1, { ...options, id })));
      await sleep(5_000);
      stop.abort();
      const errors = (await adding).flatMap(({ reason }) => reason ?? []);
      expect(new Set(errors.map((it) => `${it.code} ${isDefinite(it)}`))).toEqual(
        new Set(["ABORTED false"]),
      );
      await Promise.all(ids.map((id) => queue.add(2, { id, unique: true })));
      for (const send of held) {
        await expect(send()).rejects.toMatchObject({ code: "RECORD_ID_PENDING" });
      }
      const waiting = errors.length;
      expect(await queue.counts()).toMatchObject({ waiting, delayed: ids.length - waiting });
    },
    { nodes: 3, planted },
  );
});

it.each(["findDelayedJobs", "searchRecords"])("an add waits while %s fails", (api) => {
  let isFailing = false;
  const planted = betweenBrokers(api, (send) => (isFailing ? lost() : send()));
  return simulated(
    async ({ client, sleep }) => {
      const queue = client.queue(pages);
      await queue.ready();
      const addAll = () => Promise.all(ids.map((id) => queue.add(1, { id, unique: true })));
      await addAll();
      isFailing = true;
      const adding = addAll();
      expect(await Promise.race([adding, sleep(5_000)])).toBeUndefined();
      isFailing = false;
      expect((await adding).map(({ duplicate }) => duplicate)).not.toContain(false);
    },
    { nodes: 3, planted },
  );
});
