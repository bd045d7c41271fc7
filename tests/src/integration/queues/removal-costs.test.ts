// Removals of many jobs share their requests and their writes.

import { queueStateSteps } from "@millrace/protocol";
import { withBudgets } from "@millrace/runtime";
import { defineQueue, MillraceError } from "millrace";
import { describe, expect, it } from "vitest";
import { withMethod } from "../../harnesses/sim/cluster/planted-bugs.js";
import { simulated } from "../sdk/sdk-world.js";

const mails = defineQueue("mails", { partitions: 3 });
const ids = Array.from({ length: 60 }, (_, index) => `mail-${index}`);

/** Notes each broker's requests to the others. Those named `lacking` fail as at a broker without them. */
function noting(requests, lacking?: string) {
  const changeBroker = (parts) => {
    const request = (nodeId, api, body, options) => {
      requests.push({ api, body });
      return api === lacking
        ? Promise.reject(new MillraceError("UNSUPPORTED_VERSION"))
        : parts.nodes.request(nodeId, api, body, options);
    };
    return { ...parts, nodes: withMethod(parts.nodes, "request", request) };
  };
  return { changeBroker };
}

describe("clear of delayed jobs", () => {
  const clear = (requests, lacking?: string) =>
    simulated(
      async ({ client, sleep }) => {
        const queue = client.queue(mails);
        const other = client.queue(defineQueue("letters"));
        await other.add(0, { id: ids[0], delayMs: "1h" });
        const added = await Promise.all([
          ...ids.map((id) => queue.add(1, { id, delayMs: "1m" })),
          ...ids.map(() => queue.add(2, { delayMs: "1m" })),
        ]);
        await queue.add(3, { id: ids[1], delayMs: "2m", replace: true });
        requests.length = 0;
        expect(await queue.clear()).toBe(added.length);
        await sleep(150_000);
        for (const { jobId } of added) {
          expect(await queue.job(jobId)).toMatchObject({ state: "removed" });
        }
        expect(await queue.counts()).toMatchObject({ delayed: 0, waiting: 0 });
        expect(await other.counts()).toMatchObject({ delayed: 1 });
      },
      { nodes: 3, planted: noting(requests, lacking) },
    );
  const singles = (requests) => requests.filter(({ api }) => api === "changeScheduled").length;

  it.each([1_000, 4])("needs no request for a single job, in pages of %i", async (limit) => {
    const requests = [];
    await withBudgets(
      ({ defaultLimit, name }) => (name === "delay.removal.records" ? limit : defaultLimit),
      () => clear(requests),
    );
    expect(singles(requests)).toBe(0);
  });

  it("removes each job by itself at a leader that lacks the request", async () => {
    const requests = [];
    await clear(requests, "removeScheduled");
    expect(singles(requests)).toBeGreaterThan(0);
  });
});

it("a series of removals from a queue without workers stores its state once for each", () => {
  const requests = [];
  const writes = () =>
    requests.filter(({ api, body }) => api === "queueState" && body.step !== queueStateSteps.read);
  return simulated(
    async ({ client, sleep }) => {
      const queue = client.queue(mails);
      await Promise.all(ids.map((id) => queue.add(id, { id })));
      requests.length = 0;
      for (const id of ids.slice(0, -1)) {
        expect(await queue.remove(id)).toBe(true);
      }
      expect(writes().length).toBeGreaterThan(0);
      expect(writes().length).toBeLessThan(ids.length);

      // The queue closes in the end, so the next use claims it again.
      await sleep(10_000);
      requests.length = 0;
      const runs = [];
      void queue.work(({ data }) => void runs.push(data));
      await sleep(10_000);
      expect(writes().map(({ body }) => body.step)).toContain(queueStateSteps.claim);
      expect(runs).toEqual(ids.slice(-1));
    },
    { nodes: 3, planted: noting(requests) },
  );
});
