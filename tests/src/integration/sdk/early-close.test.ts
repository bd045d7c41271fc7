// A reader that is closed while it joins leaves no member behind, although its client lives on.

import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "./sdk-world.js";

const readers = {
  "a group's consumer": (client, group) => client.consumer({ group, topics: "orders" }),
  "a queue's worker": (client, group) => client.queue(defineQueue(group)).worker(),
};

it.each(Object.keys(readers))("%s can be closed at any moment of its start", (kind) =>
  simulated(async ({ client, sleep }) => {
    const admin = client.admin();
    await admin.createTopic("orders");
    const memberCounts = async () => (await admin.listGroups()).map((it) => it.memberCount);
    const first = readers[kind](client, "billing");
    void first.run(() => {});
    await sleep(5_000);
    expect(await memberCounts()).toEqual([1]);
    await first.close();
    for (let ms = 0; ms < 60; ms += 0.25) {
      const reader = readers[kind](client, "billing");
      void reader.run(() => {});
      await sleep(ms);
      await reader.close();
      await sleep(100);
      expect(await memberCounts(), `closed after ${ms} ms`).not.toContain(1);
    }
  }),
);
