// A process is frozen in the middle of a call, for longer than every default timeout.

import { defineQueue, type Millrace, text } from "millrace";
import { expect, it } from "vitest";
import { withFarClient } from "./far-client.js";

const FREEZE_MS = 150_000;
const record = { topic: "out", value: "one" };
const out = defineQueue("out", { data: text() });

/** Each call stores one record in "out". */
const calls: Record<string, (client: Millrace) => Promise<unknown>> = {
  send: (client) => client.producer().send(record),
  "a delayed send": (client) => client.producer().send({ ...record, delayMs: 1, recordId: "a" }),
  "a transaction": (client) => client.transaction(({ send }) => send(record)),
  add: (client) => client.queue(out).add("one"),
  "a consumer": async (client) => {
    const consumer = client.consumer({ topics: "in", from: "earliest" });
    for await (const _ of consumer.records({ until: "end" })) {
      await client.producer().send(record);
    }
  },
};

it.each(Object.keys(calls))("%s goes on, wherever the freeze meets it", async (name) => {
  let freezeCount = 0;
  for (let isMet = true; isMet; freezeCount++) {
    await withFarClient({}, async ({ client, far, machine, sizesIn, sleep, world }) => {
      await client.producer().send({ topic: "in", value: "order" });
      // Each round trip takes one step of the loop.
      world.simulation.network.setLink(machine, "prod-1", { minLatencyMs: 100, maxLatencyMs: 100 });
      const done = calls[name](far).then(() => false);
      isMet = await Promise.race([done, sleep(50 + 100 * freezeCount).then(() => true)]);
      machine.pause(FREEZE_MS);
      await done;
      await sleep(3_000);
      expect(await sizesIn("out")).toEqual([3]);
    });
  }
  expect(freezeCount).toBeGreaterThan(4);
});

it("keeps the connections of a reader", () =>
  withFarClient({}, async ({ client, far, machine, sleep, warnings }) => {
    const offsets: number[] = [];
    void far
      .consumer({ topics: "in", from: "earliest" })
      .run(({ offset }) => void offsets.push(offset));
    await sleep(1_000);
    machine.pause(FREEZE_MS);
    await client.producer().send({ topic: "in", value: "order" });
    await sleep(FREEZE_MS + 1_000);
    expect(offsets).toEqual([0]);
    expect(warnings).toEqual([]);
  }));

it("takes a response that has arrived during the freeze", () =>
  withFarClient({}, async ({ far, machine, sleep, world }) => {
    const consumer = far.consumer({ topics: "in" });
    await consumer.ready();
    world.simulation.network.setLink(machine, "prod-1", { minLatencyMs: 100, maxLatencyMs: 100 });
    const ends = consumer.endOffsets();
    await sleep(50);
    machine.pause(FREEZE_MS);
    expect(await ends).toMatchObject([{ offset: 0 }]);
  }));

it("counts the freeze against the user's own timeout", () =>
  withFarClient({}, async ({ far, machine }) => {
    const sent = far.producer({ deliveryTimeoutMs: 60_000 }).send(record);
    machine.pause(FREEZE_MS);
    await expect(sent).rejects.toMatchObject({ code: "DELIVERY_TIMEOUT" });
  }));

it("still reports an outage in a process that keeps freezing", () =>
  withFarClient({}, async ({ far, machine, sleep, world }) => {
    const producer = far.producer();
    await producer.send(record);
    world.simulation.network.isolate(machine);
    const errors: unknown[] = [];
    producer.send(record).catch((error: unknown) => errors.push(error));
    for (let count = 0; count < 120; count++) {
      machine.pause(3_000);
      await sleep(3_010);
    }
    expect(errors).toMatchObject([{ code: "DELIVERY_TIMEOUT" }]);
  }));

it("gives an add its own time, if it joins a creation whose time is nearly over", () =>
  withFarClient({}, async ({ far, machine, sizesIn, sleep, world }) => {
    world.simulation.network.isolate(machine);
    const ready = far
      .queue(out)
      .ready()
      .catch((error: unknown) => error);
    await sleep(55_000);
    const added = Promise.all(["a", "bb"].map((data) => far.queue(out).add(data)));
    expect(await ready).toMatchObject({ retriable: true });
    world.simulation.network.heal();
    await Promise.all([added, far.queue(out).add("ccc")]);
    expect(await sizesIn("out")).toEqual([1, 2, 3]);
  }));
