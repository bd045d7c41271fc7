// Runs whose handlers or commits wait for something else.

import { Millrace } from "millrace";
import { expect, it } from "vitest";
import { Shop } from "./shop.js";

const group = { group: "billing", topics: "orders", from: "earliest" };
const byKey = { concurrency: 5, orderBy: "key" };

it("paces the handlers that have waited for one commit", () =>
  Shop.run({ records: 5 }, async (shop) => {
    // After a crash, a run that counts attempts commits which records it is about to begin.
    const options = { ...byKey, retry: { attempts: 3 }, deadLetter: "invoices" };
    const [crashing, next] = [shop.app(), shop.app()];
    let count = 0;
    const hang = () => new Promise(() => void count++);
    void new Millrace(crashing.options).consumer(group).run(hang, options);
    await shop.until(() => count === 5);
    crashing.process.machine.crash();
    const compute = () => {
      next.process.compute(100);
      count++;
    };
    void new Millrace(next.options).consumer(group).run(compute, options);
    await shop.until(() => count === 10);
    expect(next.process.longestStallMs).toBeCloseTo(100);
  }));

it("paces the successors of handlers that end together", () =>
  Shop.run({ records: 40 }, async (shop) => {
    const app = shop.app();
    let response: Promise<void> | undefined;
    let count = 0;
    const handle = async () => {
      await Promise.resolve();
      app.process.compute(10);
      count++;
      response ??= app.process.sleep(100).then(() => {
        response = undefined;
      });
      await response;
    };
    void new Millrace(app.options).consumer(group).run(handle, byKey);
    await shop.until(() => count === 40);
    expect(app.process.longestStallMs).toBeCloseTo(10);
  }));

it("resolves a transactional run whose commit outlasts the timeout of close", () =>
  Shop.run({ records: 10 }, async (shop) => {
    const app = shop.app();
    const client = new Millrace(app.options);
    let count = 0;
    const handle = async (_, tx) => {
      await app.process.sleep(20);
      tx.send({ topic: "invoices", value: "1" });
      if (++count === 10) {
        shop.simulation.network.isolate(app.process.machine.name);
      }
    };
    const outcome = client
      .consumer(group)
      .run(handle, { transactional: true })
      .then(
        () => "resolved",
        (error) => error,
      );
    await shop.until(() => count === 10);
    await client.close({ timeoutMs: 1_000 });
    expect(await outcome).toBe("resolved");
    expect(app.process.warnings).toContainEqual(expect.stringContaining("close() timed out"));
  }));
