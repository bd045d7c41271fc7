// Every path that carries records, on a line where one record takes longer than any request's
// timeout, a job's lock or a member's session.

import { Streams } from "@millrace/streams";
import { bytes, defineQueue } from "millrace";
import { describe, expect, it } from "vitest";
import { type FarScene, withFarClient } from "./far-client.js";

const SIZE = 900_000;
const line = { bytesPerMs: 20 };
const TRANSFER_MS = SIZE / line.bytesPerMs;
const value = new Uint8Array(SIZE);
const times = <T>(length: number, item: T): T[] => Array.from({ length }, () => item);
/** The time for this many transfers, which leaves none for a repeated one. */
const timeFor = (transfers: number): number => (transfers + 0.5) * TRANSFER_MS;

describe.each([
  { platform: "Node", options: line },
  { platform: "a browser", options: { ...line, origin: "http://localhost" } },
])("a slow line in $platform", ({ options }) => {
  /** The body must end in the time of its transfers, and without a warning. */
  const carries = (what: string, transfers: number, body: (scene: FarScene) => Promise<void>) =>
    it(`carries ${what}`, () =>
      withFarClient(options, async (scene) => {
        let isOver = false;
        const work = body(scene).finally(() => {
          isOver = true;
        });
        await Promise.all([work, scene.until(() => isOver, timeFor(transfers))]);
        expect(scene.warnings.filter((text) => !/^a record failed/.test(text))).toEqual([]);
      }));

  carries("sends for longer than the default delivery timeout", 7, async ({ far, sizesIn }) => {
    await far.producer().send(times(7, { topic: "out", value }));
    expect(await sizesIn("out")).toEqual(times(7, SIZE));
  });

  carries("a delayed send", 1, async ({ far, sizesIn, sleep }) => {
    await far.producer().send({ topic: "out", value, delayMs: 100, recordId: "a" });
    await sleep(3_000);
    expect(await sizesIn("out")).toEqual([SIZE]);
  });

  carries("a transaction", 4, async ({ far, sizesIn }) => {
    await far.transaction(({ send }) => {
      send({ topic: "in", value: "opens the transaction" });
      times(4, { topic: "out", value }).forEach(send);
    });
    expect(await sizesIn("out")).toEqual(times(4, SIZE));
  });

  carries("many small transactions at once", 1, async ({ far, sizesIn }) => {
    const records = times(200, { topic: "out", value: new Uint8Array(4_000) });
    await Promise.all(records.map((record) => far.transaction(({ send }) => send(record))));
    expect(await sizesIn("out")).toHaveLength(200);
  });

  carries("the output of a transactional run", 3, async ({ client, far, sizesIn, sleep }) => {
    await client.producer().send(times(3, { topic: "in", value: "order" }));
    const consumer = far.consumer({ group: "g", topics: "in", from: "earliest" });
    void consumer.run((_, { send }) => send({ topic: "out", value }), {
      transactional: true,
    });
    await sleep(2.5 * TRANSFER_MS);
    expect(consumer.health().stalledMs).toBe(0);
    await sleep(0.8 * TRANSFER_MS);
    expect(await sizesIn("out")).toEqual(times(3, SIZE));
  });

  carries("a group's records, in good health", 2, async ({ client, far, until }) => {
    await client.producer().send(times(2, { topic: "in", value }));
    const consumer = far.consumer({ group: "g", topics: "in", from: "earliest" });
    const offsets: number[] = [];
    void consumer.run(({ offset }) => void offsets.push(offset));
    await until(() => offsets.length === 1, timeFor(1));
    await until(() => offsets.length === 2 || consumer.health().stalledMs > 0, timeFor(1));
    expect(offsets).toEqual([0, 1]);
  });

  carries("a record once, while another partition resumes", 1, async ({ client, far, sleep }) => {
    await client.producer().send({ topic: "in", value });
    const consumer = far.consumer({ topics: ["in", "out"], from: "earliest" });
    await consumer.ready();
    consumer.pause([{ topic: "out", partition: 0 }]);
    const first = consumer.records().next();
    await sleep(10_000);
    consumer.resume();
    expect((await first).value).toMatchObject({ topic: "in", offset: 0 });
  });

  carries("jobs, which keep their locks", 3, async ({ client, far, sleep, until }) => {
    const scans = defineQueue("scans", { data: bytes(), partitions: 1 });
    const runs: object[] = [];
    await client.queue(scans).add(new Uint8Array(1));
    void far.queue(scans).work(
      async ({ data }, { attempt, signal }) => {
        await sleep(data.length === 1 ? 2 * TRANSFER_MS : 0);
        runs.push({ attempt, aborted: signal.aborted });
      },
      { concurrency: 4 },
    );
    await sleep(3_000);
    await Promise.all(times(3, value).map((data) => client.queue(scans).add(data)));
    await until(() => runs.length === 4, timeFor(3));
    await sleep(3_000);
    expect(runs).toEqual(times(4, { attempt: 1, aborted: false }));
    expect(await client.queue(scans).counts()).toMatchObject({ waiting: 0, running: 0 });
  });

  carries("a job's result, there and back", 2, async ({ client, far }) => {
    const scans = defineQueue("scans", { result: bytes() });
    const { jobId } = await client.queue(scans).add("page");
    void far.queue(scans).work(() => value);
    expect((await client.queue(scans).result(jobId)).length).toBe(SIZE);
    expect((await far.queue(scans).result(jobId)).length).toBe(SIZE);
  });

  carries("a dead letter, there and back", 3, async ({ client, far, sizesIn, sleep }) => {
    await client.producer().send({ topic: "in", value });
    const consumer = far.consumer({ group: "g", topics: "in", from: "earliest" });
    const fail = () => Promise.reject(new Error("unreadable"));
    void consumer.run(fail, { deadLetter: "dead", retry: { attempts: 1 } });
    await sleep(2.2 * TRANSFER_MS);
    expect(await sizesIn("dead")).toEqual([SIZE]);
    expect((await far.deadLetters("dead")).open).toHaveLength(1);
  });

  carries("a table's row, there and back", 2, async ({ client, far }) => {
    await client.admin().createTopic("rows", { config: { "cleanup.policy": "compact" } });
    const table = far.table("rows", { value: bytes() });
    await table.ready();
    await table.set("a", value);
    expect(table.get("a")?.length).toBe(SIZE);
  });

  carries("a stream's input and output", 3, async ({ client, far, sizesIn, sleep, until }) => {
    await client.producer().send({ topic: "in", key: "a", value });
    const app = new Streams({ client: far, name: "copy" });
    app
      .stream("in", { value: bytes() })
      .flatMap((record) => times(2, record.value))
      .to("out", { value: bytes() });
    void app.run();
    await sleep(3 * TRANSFER_MS);
    await until(async () => (await sizesIn("out")).length === 2, timeFor(0));
    await app.close();
  });

  carries("an admin call past an upload", 1, async ({ far, sleep }) => {
    const sent = far.producer().send({ topic: "out", value });
    await sleep(1_000);
    expect(await far.admin().describeTopic("out", { timeoutMs: 2_000 })).toMatchObject({
      name: "out",
    });
    await sent;
  });

  carries("acknowledgements past a download", 1, async ({ client, far, sleep }) => {
    const scans = defineQueue("scans", { data: bytes(), partitions: 1 });
    const queue = client.queue(scans);
    await Promise.all([6, 8, 10].map((seconds) => queue.add(Uint8Array.of(seconds))));
    void far.queue(scans).work(({ data }) => sleep(data[0] * 1_000), { concurrency: 4 });
    await sleep(4_000);
    await queue.add(value);
    await sleep(15_000);
    expect(await queue.counts()).toMatchObject({ waiting: 0, running: 1 });
  });
});

it("renews transactions at the coordinators on all brokers", () =>
  withFarClient({ bytesPerMs: 125, nodes: 3 }, async ({ far, sizesIn }) => {
    const records = times(3, { topic: "out", value: new Uint8Array(600_000) });
    await Promise.all(
      times(3, records).map((all) => far.transaction(({ send }) => all.forEach(send))),
    );
    expect(await sizesIn("out")).toHaveLength(9);
  }));

describe("a slow transfer ends", () => {
  it.each([
    [{ deliveryTimeoutMs: 40_000 }, 1],
    [{ requestTimeoutMs: 20_000, deliveryTimeoutMs: 40_000 }, 2],
  ])("at the user's %o", (limits, attempts) =>
    withFarClient(line, async ({ far }) => {
      const producer = far.producer(limits);
      await expect(producer.send({ topic: "out", value })).rejects.toMatchObject({
        code: "DELIVERY_TIMEOUT",
        reason: expect.stringContaining(`after ${attempts} attempts`),
      });
    }),
  );

  it("at the user's timeout of a transaction", () =>
    withFarClient(line, async ({ far, sizesIn }) => {
      const records = times(3, { topic: "out", value });
      const done = far.transaction(({ send }) => records.forEach(send), { timeoutMs: 60_000 });
      await expect(done).rejects.toMatchObject({ code: "TRANSACTION_ABORTABLE" });
      expect(await sizesIn("out")).toEqual([]);
    }));

  it("at the broker's longest timeout of a transaction", () =>
    withFarClient(
      { ...line, broker: { "transaction.max.timeout.ms": "30000" } },
      async ({ far }) => {
        const done = far.transaction(({ send }) => times(2, { topic: "out", value }).forEach(send));
        await expect(done).rejects.toMatchObject({ code: "TRANSACTION_ABORTABLE" });
      },
    ));

  it("when the line falls silent", () =>
    withFarClient(line, async ({ far, machine, sleep, world: { simulation } }) => {
      const sent = far.producer().send({ topic: "out", value });
      await sleep(10_000);
      simulation.network.isolate(machine);
      const silentFromMs = simulation.nowMs;
      await expect(sent).rejects.toMatchObject({ code: "DELIVERY_TIMEOUT" });
      expect(simulation.nowMs - silentFromMs).toBeLessThan(121_000);
    }));

  it("and frees its jobs, when the worker falls silent", () =>
    withFarClient(line, async ({ client, far, machine, sleep, until, world }) => {
      const scans = defineQueue("scans", { data: bytes() });
      await client.queue(scans).add(value);
      void far.queue(scans).work(() => {});
      await sleep(10_000);
      const attempts: number[] = [];
      void client.queue(scans).work((_, { attempt }) => void attempts.push(attempt));
      await sleep(30_000);
      expect(attempts).toEqual([]);
      world.simulation.network.isolate(machine);
      await until(() => attempts.length > 0, 32_000);
      expect(attempts).toEqual([2]);
    }));
});
