// A planted bug proves that the check of wake-ups looks: a topic tells no reader of its records.

import { Simulation } from "@millrace/simulation";
import { Millrace } from "millrace";
import { afterEach, expect, it, vi } from "vitest";
import { Partition } from "../../../../packages/broker/src/partitions/partition.js";
import { Site } from "./site.js";

const topic = "news";

afterEach(() => void vi.restoreAllMocks());

it.each([
  ["worker", { mode: "queue", group: "workers" }],
  ["consumer", {}],
])("fails a simulation whose broker does not wake a %s", async (_, options) => {
  const simulation = new Simulation({ seed: 1 });
  const run = simulation.run(async () => {
    const site = await Site.start(simulation, "eu");
    await site.admin.createTopic(topic, { partitions: 1 });
    const runtime = simulation.node("application").runtime();
    const client = new Millrace({ runtime, bootstrap: site.host.urls });
    vi.spyOn(Partition.prototype, "watch").mockReturnValue(() => undefined);
    void client.consumer({ ...options, topics: topic }).run(() => undefined);
    await simulation.sleep(1_000);
    await site.write(topic, ["unnoticed"]);
    await simulation.sleep(1_000);
  });
  await expect(run).rejects.toThrow(`a missed wake-up: a fetch waits although ${topic}`);
});
