// A delayed record that its topic refuses steps aside, so that the later ones arrive.

import { InternalProducer } from "@millrace/broker";
import { expect, it, vi } from "vitest";
import { clientOf } from "../backups/shop.js";
import { valuesOf, World } from "../backups/world.js";

it.each([
  ["max.message.bytes", "1000", "1000000"],
  ["cleanup.policy", "compact", "delete"],
])("waits aside after a change of %s, until it is cancelled or fits", (key, strict, lenient) =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    const set = (value) => prod.admin.alterConfig({ topic: "mail" }, { set: { [key]: value } });
    const send = (record) =>
      clientOf(prod)
        .producer()
        .send({ topic: "mail", delayMs: 5000, ...record });
    const letters = async () => valuesOf(await prod.read("mail")).map(([letter]) => letter);
    await prod.admin.createTopic("mail");
    const { id } = await send({ value: "a".repeat(2000) });
    await send({ value: "b".repeat(2000) });
    await send({ key: "key", value: "c" });
    await set(strict);
    await simulation.sleep(10_000);
    expect(await letters()).toEqual(["c"]);
    expect(world.stalls).toContain(id);
    expect(await prod.admin.scheduled.cancel(id)).toBe(true);
    await set(lenient);
    await simulation.sleep(1000);
    expect([await letters(), world.stalls]).toEqual([["c", "b"], ""]);
  }),
);

it("waits aside after its topic began to enforce a schema, while its batch goes on", () =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    const set = (value: string) =>
      prod.admin.alterConfig(
        { topic: "mail" },
        { set: { "confluent.value.schema.validation": value } },
      );
    const keys = async () => (await prod.records("mail")).map(({ key }) => key).join("");
    await prod.admin.createTopic("mail");
    // A tombstone needs no schema.
    const values = { a: null, b: "text", c: "text", d: null };
    const sent = await clientOf(prod)
      .producer()
      .send(
        Object.entries(values).map(([key, value]) => ({
          topic: "mail",
          key,
          value,
          delayMs: 5000,
        })),
      );
    const [, b, c] = sent.toArray().map(({ id }) => id);
    await set("true");
    await simulation.sleep(30_000);
    expect(await keys()).toBe("ad");
    expect(world.stalls).toContain(c);
    expect(await prod.admin.scheduled.cancel(b)).toBe(true);
    await set("false");
    await simulation.sleep(1000);
    expect([await keys(), world.stalls]).toEqual(["adc", ""]);
  }));

it.each([
  ["is not stored", false, ["c", "a"]],
  ["is stored", true, ["a", "c"]],
])("arrives once if the limit falls while its announced batch %s", (_, isStored, expected) =>
  World.run(async (world) => {
    const { prod, simulation } = world;
    const limit = (bytes: number) =>
      prod.admin.alterConfig({ topic: "mail" }, { set: { "max.message.bytes": bytes } });
    const letters = async () => valuesOf(await prod.read("mail")).map(([letter]) => letter);
    const { sendTo } = InternalProducer.prototype;
    await prod.admin.createTopic("mail");
    const { topicId } = await prod.admin.describeTopic("mail");
    let isFirst = true;
    using _spy = vi
      .spyOn(InternalProducer.prototype, "sendTo")
      .mockImplementation(async function (target, batch) {
        if (target.topicId !== topicId || !isFirst) {
          return await sendTo.call(this, target, batch);
        }
        isFirst = false;
        await (isStored && sendTo.call(this, target, batch));
        await limit(1000);
        throw new Error("the response is lost");
      });
    const producer = clientOf(prod).producer();
    await producer.send({ topic: "mail", value: "a".repeat(2000), delayMs: 1000 });
    await producer.send({ topic: "mail", value: "c", delayMs: 2000 });
    await simulation.sleep(10_000);
    expect(await letters()).toContain("c");
    await limit(1_000_000);
    await simulation.sleep(1000);
    expect([await letters(), world.stalls]).toEqual([expected, ""]);
  }),
);
