// The rules for users' code that concern only some of the entry points.

import { defineQueue, json, Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { Shop } from "./shop.js";

const group = { group: "billing", topics: "orders", from: "earliest" };
const never = () => new Promise(() => undefined);
const aborted = (signal) => new Promise((resolve) => signal.addEventListener("abort", resolve));
const clientOf = (shop) => new Millrace(shop.app().options);

describe("a group", () => {
  it("drops the output of a handler that a close without a timeout has stopped", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const first = clientOf(shop).consumer(group);
      let signal: AbortSignal;
      const half = (_, tx) => {
        tx.send({ topic: "invoices", value: "half" });
        signal = tx.signal;
        return aborted(signal);
      };
      void first.run(half, { transactional: true });
      await shop.until(() => signal);
      await first.close();
      expect(signal.reason.details.event).toBe("close");
      const whole = (_, tx) => tx.send({ topic: "invoices", value: "whole" });
      void clientOf(shop).consumer(group).run(whole, { transactional: true });
      await shop.sleep(10_000);
      expect((await shop.site.records("invoices")).map(({ value }) => value)).toEqual(["whole"]);
    }));

  it.each(["earliest", 0, { last: 50 }])(
    "delivers every record after a seek to %j, also those finished out of order",
    (to) =>
      Shop.run({ records: 50 }, async (shop) => {
        const options = { concurrency: 8, orderBy: "key", retry: { attempts: 20 } };
        const first = clientOf(shop).consumer(group);
        void first.run(
          ({ offset }) => offset === 10 && Promise.reject(new Error("a bug")),
          options,
        );
        await shop.sleep(10_000);
        await first.close();
        const seen = new Set();
        const second = clientOf(shop).consumer({
          ...group,
          onAssigned: () => second.seek("orders", 0, to),
        });
        void second.run(({ offset }, { attempt }) => attempt === 1 && seen.add(offset), options);
        await shop.sleep(10_000);
        expect(seen.size).toBe(50);
      }),
  );

  it("commits no record whose tracer has not waited for the handler", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const tracing = { traceSend: never, traceAttempt: (_, work) => void work() };
      const consumer = new Millrace(shop.app({ tracing }).options).consumer(group);
      void consumer.run(never);
      await shop.sleep(10_000);
      expect(consumer.processedPosition("orders", 0)).toBe(0);
    }));
});

describe("a shutdown", () => {
  const loopOver = async (records, body = () => undefined) => {
    for await (const record of records) {
      body(record);
    }
  };

  it("lets a program commit and send right after its loop", () =>
    Shop.run({ records: 2 }, async (shop) => {
      const client = clientOf(shop);
      const consumer = client.consumer(group);
      await loopOver(consumer, () => void client.close());
      await consumer.commit();
      await client.producer().send({ topic: "invoices", value: "summary" });
      expect(await shop.site.admin.listGroupOffsets("billing")).toMatchObject([{ offset: 1 }]);
    }));

  it("ends the program's own later loop normally beside a handler that hangs", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const client = clientOf(shop);
      void client.consumer(group).run(never);
      await shop.sleep(10_000);
      const own = loopOver(client.consumer({ topics: "invoices" }));
      const closed = client.close({ timeoutMs: 1_000 });
      const late = loopOver(client.consumer({ topics: "invoices" })).catch(({ code }) => code);
      await closed;
      expect([await own, await late]).toEqual([undefined, "CLOSED"]);
    }));

  it("lets a handler wait for a table's change", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const client = clientOf(shop);
      const table = client.table("invoices");
      const seen = [];
      await client.consumer(group).run(async () => {
        const next = table.changes().next();
        void client.close();
        await shop.site.write("invoices", ["paid=1"]);
        seen.push((await next).value);
      });
      expect(seen).toEqual([{ key: "paid", value: 1 }]);
    }));

  it("ends a producer's longer close at the client's timeout", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const client = clientOf(shop);
      const producer = client.producer();
      shop.site.retire();
      const sent = producer.send({ topic: "invoices", value: "paid" }).catch(({ code }) => code);
      const sinceMs = shop.simulation.nowMs;
      await Promise.all([producer.close({ timeoutMs: "1m" }), client.close({ timeoutMs: "1s" })]);
      expect(await sent).toBe("CLOSED");
      expect(shop.simulation.nowMs - sinceMs).toBeLessThan(2_500);
    }));
});

it("names a tracer that hangs after its handler", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const app = shop.app({
      tracing: { traceSend: never, traceAttempt: (_, work) => work().then(never) },
    });
    void new Millrace(app.options).consumer(group).run(async () => undefined);
    await shop.sleep(20_000);
    expect(app.process.warnings.filter((text) => text.startsWith("tracing"))).toHaveLength(1);
  }));

describe("a queue", () => {
  const [books, pages] = ["books", "pages"].map((name) =>
    defineQueue(name, { result: json(), retry: { attempts: 1 } }),
  );

  /** Starts a book whose handler awaits its pages, which the same client works on. */
  async function startBook(shop, { pageCount, pageMs }) {
    const app = shop.app();
    const client = new Millrace(app.options);
    const workers = [client.queue(pages).worker(), client.queue(books).worker()];
    let hasBegun = false;
    void workers[0].run(async ({ data }) => {
      hasBegun = true;
      await app.process.sleep(pageMs);
      return data;
    });
    const print = async (page) =>
      await client.queue(pages).result((await client.queue(pages).add(page)).jobId);
    void workers[1].run(() =>
      Promise.all(Array.from({ length: pageCount }, (_, page) => print(page))).catch((cause) => {
        throw new Error("a page is missing", { cause });
      }),
    );
    const { jobId } = await client.queue(books).add("a book");
    await shop.until(() => hasBegun);
    return { client, jobId, workers };
  }

  it.each([
    ["its client", ({ client }) => client.close({ timeoutMs: "10m" })],
    ["both workers", ({ workers }) => Promise.all(workers.map((worker) => worker.close()))],
  ])("gives back a job that awaits a worker which the close of %s has stopped", (_, close) =>
    Shop.run({ records: 1 }, async (shop) => {
      const book = await startBook(shop, { pageCount: 6, pageMs: 500 });
      const sinceMs = shop.simulation.nowMs;
      await close(book);
      expect(shop.simulation.nowMs - sinceMs).toBeLessThan(4_000);
      const next = clientOf(shop).queue(books);
      void next.work(({ attempt }) => `attempt ${attempt}`);
      expect(await next.result(book.jobId)).toBe("attempt 1");
    }),
  );

  it("lets a job await another that a second process runs at close", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const { client, jobId } = await startBook(shop, { pageCount: 2, pageMs: 2_000 });
      void clientOf(shop)
        .queue(pages)
        .work(({ data }) => shop.sleep(10_000).then(() => data));
      await client.close();
      expect(await clientOf(shop).queue(books).job(jobId)).toMatchObject({ state: "done" });
    }));

  it("lets a job await another that is still running at close", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const { client, jobId } = await startBook(shop, { pageCount: 1, pageMs: 20_000 });
      await client.close();
      expect(await clientOf(shop).queue(books).job(jobId)).toMatchObject({
        state: "done",
        result: [0],
      });
    }));

  it("shows the progress of a computing job, and keeps its lock", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const app = shop.app();
      const watched = clientOf(shop).queue(books);
      const { jobId } = await watched.add("a book");
      void new Millrace(app.options).queue(books).work(async (job) => {
        for (let step = 0; step < 400; step++) {
          app.process.compute(100);
          await job.progress(step);
        }
        return job.attempt;
      });
      const seen = new Set();
      for (let second = 0; second < 40; second += 2) {
        await shop.sleep(2_000);
        seen.add((await watched.job(jobId)).progress);
      }
      expect(seen.size).toBeGreaterThan(15);
      expect(await watched.result(jobId)).toBe(1);
    }));
});

it("lets the loop over a table's changes write to it while the client closes", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const app = shop.app();
    const client = new Millrace(app.options);
    const table = client.table("orders");
    let closed: Promise<void>;
    for await (const _ of table.changes()) {
      closed = client.close();
      await app.process.sleep(500);
      await table.set("last", 7);
      expect(table.get("last")).toBe(7);
    }
    await closed;
    expect(await shop.site.records("orders")).toHaveLength(2);
  }));

it("keeps a table open until the handlers of a closing client have ended", () =>
  Shop.run({ records: 1 }, async (shop) => {
    const app = shop.app();
    const client = new Millrace(app.options);
    const table = client.table("invoices");
    const seen = [];
    await client.consumer(group).run(async () => {
      void client.close();
      await app.process.sleep(10_000);
      await table.set("last", 7);
      seen.push(table.get("last"));
    });
    await client.close();
    expect(seen).toEqual([7]);
    expect(() => table.get("last")).toThrow(expect.objectContaining({ code: "CLOSED" }));
  }));
