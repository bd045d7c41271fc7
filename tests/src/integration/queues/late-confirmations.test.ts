// A delayed job is stored first, and its sender then asks whether it was a duplicate. The answer must
// not depend on what happens to the id or to the brokers in between.

import { defineQueue } from "millrace";
import { Client } from "millrace/internal";
import { describe, expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const reports = defineQueue("reports");
const id = "report";
const later = { id, delayMs: "10m" };

/** Makes the client's confirmations wait for `meanwhile`, which may change the first request. */
function confirmingAfter(client, meanwhile) {
  const cluster = Client.clusterOf(client);
  const request = cluster.request.bind(cluster);
  let happened: Promise<unknown> | undefined;
  cluster.request = async (...parts) => {
    if (parts[1] === "confirmScheduled") {
      happened ??= meanwhile(parts[2]);
      await happened;
    }
    return await request(...parts);
  };
  return client;
}

async function cutPower({ sleep, world }) {
  await sleep(500);
  for (const host of world.prod.host.hosts) {
    host.crash({ powerLoss: true }, 500);
  }
}

describe.each([
  ["cancelled", (queue) => queue.cancel(id)],
  ["removed", (queue) => queue.remove(id)],
  ["replaced", (queue) => queue.add("July", { ...later, replace: true })],
])("after the id's job is %s and the power fails", (_, change) => {
  const senderIn = (scene) =>
    confirmingAfter(scene.connect(), async () => {
      await change(scene.client.queue(reports));
      await cutPower(scene);
    });

  it.each([1, 3])("a duplicate learns of the first job, with %i brokers", (nodes) =>
    simulated(
      async (scene) => {
        const may = await scene.client.queue(reports).add("May", later);
        const june = await senderIn(scene).queue(reports).add("June", later);
        expect(june).toMatchObject({ duplicate: true, differs: true, id: may.id });
      },
      { nodes },
    ),
  );

  it("a transaction reports its duplicate", () =>
    simulated(async (scene) => {
      await scene.client.queue(reports).add("May", later);
      const { duplicates } = await senderIn(scene).transaction((tx) => {
        tx.send({ topic: "reports", value: '"May"', recordId: id, delayMs: "10m" });
        return tx;
      });
      expect(duplicates).toMatchObject([{ topic: "reports", differs: false }]);
    }));

  it("that job itself is no duplicate", () =>
    simulated(async (scene) => {
      const june = await senderIn(scene).queue(reports).add("June", later);
      expect(june).toMatchObject({ duplicate: false, unchecked: true });
      expect(scene.warnings.join()).not.toContain("could not check");
    }));
});

it.each([
  ["at its delivery", 1, () => undefined],
  ["for another sender", "10m", (client) => client.queue(reports).add("other", later)],
  [
    "after a change of its time",
    "10m",
    (client) =>
      client.admin().scheduled.reschedule({ topic: "reports", recordId: id }, { delayMs: 1 }),
  ],
])("reports a duplicate of a plain job that was dropped %s", (_, delayMs, drop) =>
  simulated(async (scene) => {
    const queue = scene.client.queue(reports);
    await queue.add("May", { id });
    const sender = confirmingAfter(scene.connect(), async () => {
      await drop(scene.client);
      await scene.sleep(1_000);
      await queue.add("July", { ...later, replace: true });
      await cutPower(scene);
    });
    const june = await sender.queue(reports).add("June", { id, delayMs });
    expect(june).toMatchObject({ duplicate: true, differs: true });
  }),
);

it("does not take the drop of a later job for that of a cancelled one", () =>
  simulated(async ({ client, connect }) => {
    const queue = client.queue(reports);
    const sender = confirmingAfter(connect(), async () => {
      expect(await queue.cancel(id)).toBe(true);
      await queue.add("July", { id });
      expect((await queue.add("August", later)).duplicate).toBe(true);
    });
    expect((await sender.queue(reports).add("June", later)).duplicate).toBe(false);
  }));

it("reports a duplicate behind thousands of others", () =>
  simulated(async ({ client, connect }) => {
    const queue = client.queue(reports);
    await queue.add("May", later);
    const sender = confirmingAfter(connect(), async () => {
      await Promise.all(Array.from({ length: 5_000 }, () => queue.add("May", later)));
      await queue.cancel(id);
    });
    expect((await sender.queue(reports).add("June", later)).duplicate).toBe(true);
  }));

it("finishes full deliveries of duplicates with the longest ids", () =>
  simulated(async ({ client, sleep, world }) => {
    await client.admin().createTopic("reports", { partitions: 1 });
    const producer = client.producer();
    const records = Array.from({ length: 8_500 }, (_, index) => ({
      topic: "reports",
      recordId: String(index).padEnd(256, "."),
      value: "",
    }));
    const deliverAt = Math.ceil(world.prod.client.runtime.clock.nowMs()) + 20_000;
    await producer.send(records.map((record) => ({ ...record, deliverAt })));
    await producer.send(records);
    await sleep(30_000);
    expect(await client.queue(reports).counts()).toMatchObject({ delayed: 0, waiting: 8_500 });
  }));

it("warns if the delay log does not show what has become of the job", () =>
  simulated(async ({ client, connect, warnings }) => {
    const sender = confirmingAfter(connect(), async (request) => {
      await client.queue(reports).cancel(id);
      request.offsets = [1_000];
    });
    await sender.queue(reports).add("June", later);
    expect(warnings).toEqual([expect.stringContaining("could not check")]);
  }));

it("tells nothing about the duplicate of another topic", () =>
  simulated(async ({ client, connect }) => {
    const secrets = client.queue(defineQueue("secrets"));
    await secrets.add("first", later);
    await secrets.add("second", later);
    const sender = confirmingAfter(connect(), async (request) => {
      await client.queue(reports).cancel(id);
      request.offsets = [1];
    });
    expect((await sender.queue(reports).add("June", later)).duplicate).toBe(false);
  }));

it("refuses a request that gives two ids one envelope", () =>
  simulated(async ({ client }) => {
    confirmingAfter(client, (request) =>
      Object.assign(request, { recordIds: [id, "other"], offsets: [0, 0] }),
    );
    await expect(client.queue(reports).add("May", later)).rejects.toThrow("offset twice");
  }));
