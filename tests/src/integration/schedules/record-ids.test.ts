// Delayed records by their record ids, in virtual time.

import { ClusterClient } from "@millrace/client-core";
import { Transactions } from "@millrace/client-producer/transactions";
import { expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { numbered, World } from "../backups/world.js";
import { HOUR_MS, jumpClocks, powerCut, valuesIn } from "./helpers.js";

const topic = "orders";
const name = { topic, recordId: "x" };

const scenario = (body) => () =>
  World.run(async ({ prod, simulation }) => {
    await prod.admin.createTopic(topic, { partitions: 1 });
    const client = clientOf(prod);
    const producer = client.producer();
    const send = (value, fields = {}) =>
      producer.send({ ...name, value, delayMs: 5_000, ...fields });
    await body({ client, prod, producer, scheduled: prod.admin.scheduled, send, simulation });
  });

it(
  "keeps an id from the send until the window after the delivery",
  scenario(async ({ prod, scheduled, send, simulation }) => {
    expect(await scheduled.get(name)).toBeUndefined();
    const first = await send("first", { delayMs: 5 * HOUR_MS });
    const duplicate = { ...first, duplicate: true, differs: true };
    expect(first.duplicate).toBe(false);
    jumpClocks(prod, 3 * HOUR_MS);
    await prod.admin.createPartitions(topic, 5);
    expect(await send("while it waits", { key: "other" })).toEqual(duplicate);
    expect(await scheduled.get(name)).toMatchObject({
      ...name,
      id: first.id,
      deliverAt: first.timestamp,
    });
    jumpClocks(prod, 2 * HOUR_MS);
    await simulation.sleep(2_000);
    await powerCut(prod);
    expect([await scheduled.get(name), await scheduled.cancel(name)]).toEqual([undefined, false]);
    expect(await prod.admin.findRecord(name)).toMatchObject({ partition: 1, offset: 0 });
    expect(await send("within the window")).toEqual({ ...duplicate, partition: 1 });
    prod.machines[0].clock.skip(HOUR_MS);
    expect((await send("after the window")).duplicate).toBe(false);
    await simulation.sleep(10_000);
    expect(await valuesIn(prod)).toEqual(["first", "after the window"]);
  }),
);

it(
  "tells exactly one of concurrent senders that it was first, before flush resolves",
  scenario(async ({ client, prod, simulation }) => {
    const ids = numbered(300);
    const firsts = [];
    const producers = [client.producer(), clientOf(prod).producer()];
    for (const recordId of [...ids, ...ids]) {
      for (const producer of producers) {
        void producer
          .send({ topic, recordId, value: recordId, delayMs: 0 })
          .then(({ duplicate }) => duplicate || firsts.push(recordId));
      }
      await simulation.sleep(0.2);
    }
    await Promise.all(producers.map((producer) => producer.flush()));
    expect(firsts.sort()).toEqual(ids.sort());
    await simulation.sleep(1_000);
    expect((await valuesIn(prod)).sort()).toEqual(ids);
  }),
);

it(
  "frees the id of a cancelled record, and keeps topics apart",
  scenario(async ({ prod, scheduled, send, simulation }) => {
    await prod.admin.createTopic("mail");
    await send("cancelled");
    await send("mail", { topic: "mail" });
    expect(await Promise.all([scheduled.cancel(name), scheduled.cancel(name)])).toEqual([
      true,
      false,
    ]);
    await send("of the deleted topic");
    await prod.admin.deleteTopic(topic);
    await prod.admin.createTopic(topic);
    await clientOf(prod)
      .producer()
      .send({ ...name, value: "new", delayMs: 0 });
    await simulation.sleep(10_000);
    expect([await valuesIn(prod), await valuesIn(prod, "mail")]).toEqual([["new"], ["mail"]]);
  }),
);

it(
  "reschedules by either id, keeps the ids valid, and moves the expiry",
  scenario(async ({ client, prod, scheduled, send, simulation }) => {
    const named = await send("named", { ttlMs: 5_000 });
    const plain = await send("plain", { recordId: undefined });
    const later = { delayMs: "1h" };
    const moves = [name, named.id, plain.id, plain.id].map((id) => scheduled.reschedule(id, later));
    expect(await Promise.all(moves)).toEqual([true, true, true, true]);
    await powerCut(prod, 20_000);
    expect((await scheduled.list()).records).toHaveLength(2);
    expect(await send("again")).toMatchObject({ duplicate: true, id: named.id });
    expect(await scheduled.cancel(plain.id)).toBe(true);
    expect(await scheduled.reschedule((await scheduled.get(name)).id, { delayMs: 0 })).toBe(true);
    await simulation.sleep(500);
    expect(await scheduled.reschedule(name, later)).toBe(false);
    expect(await valuesIn(prod)).toEqual(["named"]);
    const reader = client.consumer({ topics: topic, from: "earliest" })[Symbol.asyncIterator]();
    expect((await reader.next()).value.text()).toBe("named");
    for (const time of [{}, { delay: 5 }, { deliverAt: 60 }, { delayMs: "400d" }]) {
      await expect(scheduled.reschedule(name, time)).rejects.toMatchObject({
        code: "INVALID_CONFIG_VALUE",
      });
    }
  }),
);

it(
  "gives a cancel that races with the delivery one answer",
  scenario(async ({ prod, scheduled, send, simulation }) => {
    const late = [];
    for (const [index, recordId] of numbered(60).entries()) {
      await send(recordId, { recordId, delayMs: 30 });
      await simulation.sleep(index * 0.7);
      if (!(await scheduled.cancel({ topic, recordId }))) {
        late.push(recordId);
      }
    }
    await simulation.sleep(1_000);
    expect(await valuesIn(prod)).toEqual(late);
    expect([late.includes("v0"), late.includes("v59")]).toEqual([false, true]);
  }),
);

it(
  "cancels and replaces a record in a transaction, and in a transactional handler",
  scenario(async ({ client, prod, send, simulation }) => {
    await send("replaced");
    await client.transaction((tx) => {
      tx.cancel(name);
      tx.send({ ...name, value: "replacement", delayMs: 1_000 });
      tx.send({ ...name, value: "duplicate", delayMs: 0 });
      tx.cancel({ topic, recordId: "unknown" });
    });
    await send("cancelled by the handler", { recordId: "y" });
    const consumer = client.consumer({ group: "g", topics: topic, from: "earliest" });
    void consumer.run((_, tx) => tx.cancel({ topic, recordId: "y" }), { transactional: true });
    await simulation.sleep(10_000);
    expect(await valuesIn(prod)).toEqual(["replacement"]);
    await expect(client.transaction((tx) => tx.cancel("1-2"))).rejects.toMatchObject({
      code: "INVALID_ARGUMENT",
    });
  }),
);

it.each([
  [false, ["due"]],
  [true, []],
])(
  "ignores an aborted cancel, and obeys one that is committed behind it: %s",
  (commits, expected) =>
    scenario(async ({ client, prod, send, simulation }) => {
      await send("due");
      const hanging = new ClusterClient({ runtime: prod.client.runtime, bootstrap: prod.address });
      const request = hanging.request.bind(hanging);
      hanging.request = (target, api, ...rest) =>
        api === "endTxn" ? new Promise(() => {}) : request(target, api, ...rest);
      void new Transactions(hanging).run((tx) => tx.cancel(name));
      await simulation.sleep(1_000);
      await (commits && client.transaction((tx) => tx.cancel(name)));
      await simulation.sleep(20_000);
      expect(await valuesIn(prod)).toEqual(expected);
    })(),
);

it(
  "reschedules a record of the largest size with the longest id",
  scenario(async ({ prod, scheduled, send, simulation }) => {
    const recordId = "x".repeat(256);
    // Its send id takes 65 bytes.
    await expect(send(new Uint8Array(1_048_128), { recordId })).rejects.toThrow("RECORD_TOO_LARGE");
    await send(new Uint8Array(1_048_127), { recordId });
    expect(await scheduled.reschedule({ topic, recordId }, { delayMs: 0 })).toBe(true);
    await simulation.sleep(1_000);
    expect(await prod.endOffsets(topic)).toEqual([1]);
  }),
);
