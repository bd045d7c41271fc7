// A delayed record that its topic refuses steps aside, so that the later ones arrive.

import { expect, it } from "vitest";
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
