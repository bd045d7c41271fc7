// Health and metrics while the object store of a tiered topic fails or hangs.

import { QueueConsumer } from "@millrace/client-consumer";
import { expect, it } from "vitest";
import { Shell } from "../../harnesses/sim/operator/shell.js";
import { World } from "../backups/world.js";
import { quick, stateOf, TOPIC, withHistory } from "./fixtures.js";

const shell = await Shell.open();
const hanging = { delayMaxMs: 30_000_000 };

it.each([{ outage: "UNAVAILABLE" }, hanging] as const)("shows a queue's backlog (%o)", (faults) =>
  World.run(async (world) => {
    const { prod, simulation, store } = world;
    await withHistory(world);
    const options = { topics: TOPIC, group: "workers", mode: "queue", from: "earliest" } as const;
    const queue = new QueueConsumer({ client: prod.client, ...options });
    for await (const record of queue) {
      await record.accept();
      break;
    }
    await queue.close();
    await simulation.sleep(60_000);
    const [before] = await prod.admin.describeQueue("workers");
    store.faults = faults;
    // The restart empties the cache.
    prod.host.hosts[0]?.crash({}, 10);
    await stateOf(world);

    const [during] = await prod.admin.describeQueue("workers");
    expect(during).toMatchObject({ waiting: 59, unreadWaiting: expect.any(Number) });
    expect(during.oldestTimestamp).toBeGreaterThanOrEqual(before.oldestTimestamp);
    expect(await world.metrics()).toMatch(/millrace_queue_oldest_seconds{.*} [6-9]\d/);
    const terminal = { runtime: prod.client.runtime, bootstrap: prod.host.urls.join(",") };
    expect((await shell.run("queues list", terminal)).text).toContain("≤59");
    await shell.run("groups describe workers", terminal);
    expect(shell.stderr).toContain("upper bound");
  }, quick()),
);
