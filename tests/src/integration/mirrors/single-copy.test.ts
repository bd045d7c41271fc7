import { loadMirrors } from "@millrace/broker";
import { Consumer, QueueConsumer } from "@millrace/client-consumer";
import { Producer } from "@millrace/client-producer";
import { Log } from "@millrace/storage";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { numbered, World } from "../backups/world.js";
import { withSites } from "./sites.js";

await loadMirrors();

const workers = {
  queue: (options) => new QueueConsumer({ ...options, topics: "emails", mode: "queue" }),
  group: (options) => new Consumer({ ...options, topics: "emails", from: "earliest" }),
};

describe.each(Object.entries(workers))("a running %s", (_, create) => {
  it.each([1, 3])("repeats no finished job when its topic is copied back to %i brokers", (nodes) =>
    World.run(
      async (world) => {
        const { prod, simulation } = world;
        await prod.admin.createTopic("emails", { partitions: 1 });
        const seen: string[] = [];
        const worker = create({ client: prod.client, group: "mailers" });
        const running = worker.run((job) => void seen.push(job.text()));
        await prod.write("emails", numbered(3));
        await simulation.sleep(10_000);
        await prod.admin.backups.create();
        await prod.admin.deleteTopic("emails");

        const { site } = await world.restore({ topic: "emails" });
        await site.write("emails", ["open"]);
        const options = { from: site.address, once: true, bytesPerSecond: 50 };
        await prod.admin.mirrors.create("emails", options);
        await prod.write("emails", ["new"]);
        await simulation.sleep(20_000);
        await worker.close();
        await running;
        expect(seen).toEqual([...numbered(3), "open", "new"]);
      },
      { nodes },
    ),
  );
});

it("shows an incomplete copy when its mirror is deleted", () =>
  withSites(async ({ eu, us }) => {
    await eu.write("orders", numbered(50));
    const options = { from: eu.address, once: true, bytesPerSecond: 10, timeoutMs: 3_000 };
    await expect(us.admin.mirrors.create("orders", options)).rejects.toMatchObject({
      code: "REQUEST_TIMED_OUT",
    });
    expect(await us.admin.listTopics()).toEqual([]);
    await us.admin.mirrors.delete("orders");
    await us.write("orders", ["mine"]);
  }));

it("says that a single copy lacks the source's waiting delayed records", () =>
  withSites(async ({ eu, us }) => {
    const producer = new Producer({ client: eu.client });
    await producer.send({ topic: "orders", value: "later", delayMs: 3_600_000 });
    const warnings: string[] = [];
    const onWarning = (message: string) => warnings.push(message);
    await us.admin.mirrors.create("orders", { from: eu.address, once: true, onWarning });
    expect(warnings).toEqual([expect.stringMatching(/orders lacks the delayed records .*\(1\)/)]);
  }));

it("omits the trimmed records of the first batch", () =>
  withSites(async ({ eu, us }) => {
    const producer = new Producer({ client: eu.client });
    await producer.send(numbered(5).map((value) => ({ topic: "orders", value })));
    await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 3 }]);
    await us.admin.mirrors.create("orders", { from: eu.address, once: true });
    expect(await us.read("orders")).toEqual(await eu.read("orders"));
  }));

it("shows no trimmed record to a reader that waits for the topic", () =>
  withSites(async ({ eu, us }) => {
    const producer = new Producer({ client: eu.client });
    await producer.send(numbered(5).map((value) => ({ topic: "orders", value })));
    await eu.admin.deleteRecords("orders", [{ partition: 0, beforeOffset: 3 }]);
    const { clock } = us.client.runtime;
    const { value: trim } = Object.getOwnPropertyDescriptor(Log.prototype, "deleteRecordsBefore");
    const slowTrim = vi
      .spyOn(Log.prototype, "deleteRecordsBefore")
      .mockImplementation(async function (...given) {
        await clock.sleep(1_000);
        return await trim.apply(this, given);
      });
    onTestFinished(() => slowTrim.mockRestore());
    const copying = us.admin.mirrors.create("orders", { from: eu.address, once: true });
    while (!(await us.admin.listTopics()).some(({ name }) => name === "orders")) {
      await clock.sleep(10);
    }
    const { partitions } = await us.admin.describeTopic("orders");
    await copying;
    expect(partitions[0].logStartOffset).toBe(3);
  }));
