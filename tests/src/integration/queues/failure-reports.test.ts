// What a worker's listeners and its log learn of failures.

import { inspect } from "node:util";
import { defineQueue } from "millrace";
import { expect, it } from "vitest";
import { z } from "zod";
import { simulated } from "../sdk/sdk-world.js";

const fail = () => Promise.reject(new Error("declined"));

it("names the job in the event, and keeps its data out of logs", () =>
  simulated(async ({ client, sleep }) => {
    const data = z.object({ card: z.string() });
    const queue = client.queue(defineQueue("charges", { data, retry: { attempts: 1 } }));
    const worker = queue.worker();
    const events = [];
    const listener = (event) => events.push(event);
    worker.on("failed", listener);
    worker.on("failed", listener);
    void worker.run(fail);
    const { jobId } = await queue.add({ card: "secret" });
    await sleep(5_000);
    expect(await queue.retry(events[0].jobId)).toBe(true);
    await sleep(5_000);
    await client.producer().send({ topic: "charges", value: "7", recordId: "unfit" });
    await sleep(5_000);
    expect(events.map((event) => [event.jobId, event.data])).toEqual([
      [jobId, { card: "secret" }],
      [jobId, { card: "secret" }],
      ["unfit", undefined],
    ]);
    expect(inspect(events[0]) + JSON.stringify(events[0])).not.toContain("secret");
  }));

const retry = { attempts: 1_000, backoffMs: 5_000, backoffMaxMs: 5_000 };

it.each([
  ["queue", (client) => client.queue(defineQueue("orders", { retry })).work(fail)],
  [
    "group",
    (client) =>
      client
        .consumer({ group: "billing", topics: "orders", from: "earliest" })
        .run(fail, { retry }),
  ],
])("warns once a minute of a record that keeps failing in a %s", (_, start) =>
  simulated(async ({ client, sleep, warnings }) => {
    await client.admin().createTopic("orders", { partitions: 1 });
    await client.producer().send({ topic: "orders", value: "1" });
    void start(client);
    await sleep(170_000);
    expect(warnings.filter((text) => text === "a record failed")).toHaveLength(3);
  }),
);
