// A cancellation or a new time for an id meets another job of that id.

import { defineQueue, MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const reports = defineQueue("reports");
const id = "report";
const later = { id, delayMs: "10m" };

function loseResponse(client, api, meanwhile) {
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  cluster.request = async (...parts) => {
    const answer = await request(...parts);
    if (parts[1] !== api) {
      return answer;
    }
    cluster.request = request;
    await meanwhile();
    throw new MillraceError("NETWORK_EXCEPTION");
  };
}

const hurry = {
  changeJob: (client) => client.queue(reports).retryNow(id),
  changeScheduled: (client) =>
    client.admin().scheduled.reschedule({ topic: "reports", recordId: id }, { delayMs: 0 }),
};

it.each([
  ["changeJob", false],
  ["changeJob", true],
  ["changeScheduled", false],
  ["changeScheduled", true],
])("makes only one job due if %s is repeated; power cut: %s", (api, cutsPower) =>
  simulated(async ({ client, connect, sleep, world }) => {
    const queue = client.queue(reports);
    await queue.add("May", later);
    const other = connect();
    loseResponse(other, api, async () => {
      await sleep(500);
      await queue.add("June", { ...later, replace: true });
      if (cutsPower) {
        world.prod.host.hosts[0].crash({ powerLoss: true }, 500);
      }
    });
    expect(await hurry[api](other)).toBe(true);
    await sleep(500);
    expect(await queue.counts()).toMatchObject({ delayed: 1, waiting: 1 });
  }),
);

it.each([
  { hasNext: true, cutsPower: false },
  { hasNext: true, cutsPower: true },
  { hasNext: false, cutsPower: true },
])("gets its first answer after a lost response: %o", ({ cutsPower, hasNext }) =>
  simulated(async ({ client, connect, world }) => {
    const queue = client.queue(reports);
    await queue.add("May", later);
    const other = connect();
    loseResponse(other, "changeScheduled", async () => {
      if (hasNext) {
        await queue.add("June", later);
      }
      if (cutsPower) {
        world.prod.host.hosts[0].crash({ powerLoss: true }, 500);
      }
    });
    expect(await other.queue(reports).cancel(id)).toBe(true);
    expect(await other.queue(reports).cancel(id)).toBe(hasNext);
  }),
);

it("does not cancel the duplicate of a delivered job", () =>
  simulated(
    async ({ client, connect, sleep }) => {
      const [queue, other] = [client, connect()].map((each) => each.queue(reports));
      for (let step = 0; step < 60; step++) {
        const options = { ...later, id: `report-${step}` };
        await queue.add("May", { ...options, delayMs: 1 });
        await sleep(300);
        const [{ duplicate }, isCancelled] = await Promise.all([
          sleep(5).then(() => queue.add("May", options)),
          sleep(step / 6).then(() => other.cancel(options.id)),
        ]);
        expect([duplicate, isCancelled], options.id).toEqual([true, false]);
      }
    },
    { nodes: 3 },
  ));
