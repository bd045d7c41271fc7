// A cancellation by id meets another job of that id.

import { defineQueue, MillraceError } from "millrace";
import { Client } from "millrace/internal";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const reports = defineQueue("reports");
const id = "report";
const later = { id, delayMs: "10m" };

it.each([
  { hasNext: true, cutsPower: false },
  { hasNext: true, cutsPower: true },
  { hasNext: false, cutsPower: true },
])("gets its first answer after a lost response: %o", ({ cutsPower, hasNext }) =>
  simulated(async ({ client, connect, world }) => {
    const queue = client.queue(reports);
    await queue.add("May", later);
    const other = connect();
    const cluster = Client.clusterOf(other);
    const request = cluster.request.bind(cluster);
    cluster.request = async (...parts) => {
      const answer = await request(...parts);
      if (parts[1] !== "changeScheduled") {
        return answer;
      }
      cluster.request = request;
      if (hasNext) {
        await queue.add("June", later);
      }
      if (cutsPower) {
        world.prod.host.hosts[0].crash({ powerLoss: true }, 500);
      }
      throw new MillraceError("NETWORK_EXCEPTION");
    };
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
