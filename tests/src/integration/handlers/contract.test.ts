// The rules of docs/guides/consuming.md, for every way in which the SDK runs users' code.

import { AsyncLocalStorage } from "node:async_hooks";
import { beforeAll, describe, expect, it } from "vitest";
import {
  batches,
  committingLoops,
  groupRuns,
  loadNest,
  loops,
  operators,
  runs,
} from "../../support/handlers/entry-points.js";
import { Shop } from "./shop.js";

const each = (...kinds) => describe.each(kinds.flatMap((kind) => Object.entries(kind)));
const aborted = (signal) => new Promise((resolve) => signal.addEventListener("abort", resolve));
const warningsOf = (app, pattern) => app.process.warnings.filter((text) => pattern.test(text));

/** Returns the records that the next process gets, as `NUMBER#ATTEMPT`. */
async function leftFor(start, shop) {
  const left = [];
  await start(
    shop.app(),
    (n, context) => void left.push(context ? `${n}#${context.attempt}` : `${n}`),
  );
  await shop.sleep(10_000);
  return left;
}

beforeAll(loadNest);

each(
  runs,
  loops,
  operators,
)("%s", (_, start) => {
  it("gives the event loop a turn every few milliseconds", () =>
    Shop.run({ records: 200 }, async (shop) => {
      const app = shop.app();
      const seen = [];
      await start(app, (n) => {
        app.process.compute(1);
        seen.push(n);
      });
      await shop.until(() => seen.length === 200);
      expect(seen).toEqual([...seen.keys()]);
      expect(app.process.longestStallMs).toBeLessThanOrEqual(6);
    }));

  it("runs in the async context of its start, whoever wakes it", () =>
    Shop.run({ records: 20 }, async (shop) => {
      const storage = new AsyncLocalStorage();
      const stores = [];
      const { reader } = await storage.run("start", () =>
        start(shop.app(), () => void stores.push(storage.getStore())),
      );
      reader?.pause?.();
      await shop.sleep(10_000);
      storage.run("a request", () => reader?.resume?.());
      await shop.until(() => stores.length === 20);
      storage.disable();
      expect(new Set(stores)).toEqual(new Set(["start"]));
    }));
});

each(runs, operators)("%s", (_, start) => {
  it("leaves no async context to the next record", () =>
    Shop.run({ records: 20 }, async (shop) => {
      const storage = new AsyncLocalStorage();
      const stores = [];
      await start(shop.app(), (n) => {
        stores.push(storage.getStore());
        storage.enterWith(`tenant ${n}`);
      });
      await shop.until(() => stores.length === 20);
      storage.disable();
      expect(new Set(stores)).toEqual(new Set([undefined]));
    }));
});

each(runs)("%s", (_, start) => {
  it.each([
    ["returns", () => undefined],
    ["throws", (signal) => signal.throwIfAborted()],
  ])("repeats, without using an attempt, a handler that %s when close gives up", (_, react) =>
    Shop.run({ records: 1 }, async (shop) => {
      let signal: AbortSignal;
      const handle = async (_, context) => {
        signal = { ...context }.signal;
        await aborted(signal);
        react(signal);
      };
      const { close } = await start(shop.app(), handle, { closeMs: 300 });
      await shop.until(() => signal);
      await close();
      expect(signal.reason.details.event).toBe("close");
      expect(await leftFor(start, shop)).toEqual(["0#1"]);
    }),
  );

  it("gives a handler the whole timeout of close, and repeats nothing", () =>
    Shop.run({ records: 2 }, async (shop) => {
      const app = shop.app();
      const steps = [];
      const handle = async (n, { signal }) => {
        steps.push(`begun ${n}`);
        await app.process.sleep(320_000, signal);
        steps.push(`ended ${n}`);
      };
      const { close } = await start(app, handle, { closeMs: "6m" });
      await shop.until(() => steps.length > 0);
      await close();
      expect(steps).toEqual(["begun 0", "ended 0"]);
      expect(await leftFor(start, shop)).toEqual(["1#1"]);
    }));

  it("waits for a handler's reaction to the abort of the default close", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const app = shop.app();
      const steps = [];
      const { close } = await start(app, async (_, { signal }) => {
        steps.push("begun");
        await aborted(signal);
        await app.process.sleep(2_500);
        steps.push("cleaned up");
      });
      await shop.until(() => steps.length > 0);
      await close();
      expect(steps).toEqual(["begun", "cleaned up"]);
    }));

  it("stops starting handlers together when cheap ones begin to compute", () =>
    Shop.run({ records: 40 }, async (shop) => {
      const app = shop.app();
      let count = 0;
      const handle = async () => {
        await Promise.resolve();
        if (++count > 10) {
          app.process.compute(100);
        }
        await app.process.sleep(5_000);
      };
      await start(app, handle, { concurrency: 40 });
      await shop.until(() => count === 40);
      expect(app.process.longestStallMs).toBe(100);
    }));

  it("counts a return at timeoutMs as a failed attempt", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const app = shop.app();
      const signals = new Map();
      const handle = (_, { attempt, signal }) => {
        signals.set(attempt, signal);
        return attempt === 1 ? aborted(signal) : undefined;
      };
      await start(app, handle, { timeoutMs: 100 });
      await shop.until(() => signals.has(2));
      await shop.sleep(1_000);
      expect([...signals.values()].map(({ reason }) => reason?.details.event)).toEqual([
        "timeout",
        undefined,
      ]);
      expect(warningsOf(app, /still runs/)).toEqual([]);
    }));

  it.each([
    ["keeps its slot", undefined, 1],
    ["runs beside later records if that was asked for", false, 3],
    ["keeps its slot with holdAfterTimeout", true, 1],
  ])("reports a handler past its timeoutMs, which %s", (_, holdAfterTimeout, mostAtOnce) =>
    Shop.run({ records: 3 }, async (shop) => {
      const app = shop.app();
      const counts = { running: 0, most: 0, retried: 0 };
      const handle = async (_, { attempt }) => {
        if (attempt > 1) {
          counts.retried += 1;
          return;
        }
        counts.most = Math.max(counts.most, ++counts.running);
        await app.process.sleep(5_000);
        counts.running -= 1;
      };
      const { reader } = await start(app, handle, { timeoutMs: 100, holdAfterTimeout });
      await shop.until(() => counts.running > 0);
      await shop.sleep(2_000);
      // NestJS keeps its consumers to itself.
      expect(reader?.health().overdueHandlers).toBe(reader && mostAtOnce);
      await shop.until(() => counts.retried === 3 && counts.running === 0);
      expect(counts.most).toBe(mostAtOnce);
      expect(reader?.health().overdueHandlers).toBeUndefined();
      expect(warningsOf(app, /still runs/)).toHaveLength(1);
    }),
  );

  it("keeps its partitions and locks while twenty concurrent handlers compute", () =>
    Shop.run({ records: 20 }, async (shop) => {
      const app = shop.app();
      const seen = [];
      const handle = async (n) => {
        await Promise.resolve();
        app.process.compute(2_000);
        seen.push(n);
      };
      const { close } = await start(app, handle, { concurrency: 20 });
      await shop.sleep(100_000);
      await close();
      expect(app.process.longestStallMs).toBe(2_000);
      expect(seen).toHaveLength(20);
      expect(await leftFor(start, shop)).toEqual([]);
    }));

  it("repeats a handler that returns because a freeze has cost it its record", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const app = shop.app();
      const signals = [];
      const handle = (_, { signal }) => (signals.push(signal) === 1 ? aborted(signal) : undefined);
      await start(app, handle);
      await shop.until(() => signals.length === 1);
      app.process.machine.pause(60_000);
      await start(shop.app(), handle);
      await shop.until(() => signals.length === 2 && signals[0].aborted);
      expect(signals[0].reason.details.event).toBe("lost");
    }));
});

each(groupRuns)("%s in a rebalance", (_, start) => {
  /** Two handlers run when a second member joins. Returns the records that this member gets. */
  async function rebalance(shop, work) {
    const app = shop.app();
    let begun = 0;
    await start(
      app,
      (_, context) => {
        begun += 1;
        return work(app.process, context);
      },
      { concurrency: 2 },
    );
    await shop.until(() => begun === 2);
    return await leftFor(start, shop);
  }

  it("lets a short handler finish", () =>
    Shop.run({ records: 2, partitions: 2 }, async (shop) => {
      expect(await rebalance(shop, (process, { signal }) => process.sleep(2_500, signal))).toEqual(
        [],
      );
    }));

  it("commits a long handler that has never taken its signal", () =>
    Shop.run({ records: 2, partitions: 2 }, async (shop) => {
      expect(await rebalance(shop, (process) => process.sleep(6_000))).toEqual([]);
    }));

  it("repeats a handler that looks at its signal only after the abort", () =>
    Shop.run({ records: 2, partitions: 2 }, async (shop) => {
      const events = [];
      const left = await rebalance(shop, async (process, context) => {
        await process.sleep(6_000);
        events.push(context.signal.reason?.details.event);
      });
      expect(events.filter(Boolean)).toEqual(["rebalance"]);
      expect(left).toEqual([expect.stringMatching(/#1$/)]);
    }));
});

each(loops, batches)("%s at close", (name, start) => {
  const isCommitting = name in committingLoops || name in batches;

  it.each([
    ["two seconds by default", 2_000, {}],
    ["more with loopTimeoutMs", 8_000, { loopTimeoutMs: "10s" }],
  ])("lets its body take %s, and send", (_, bodyMs, options) =>
    Shop.run({ records: 1 }, async (shop) => {
      const app = shop.app();
      let hasBegun = false;
      const handle = async () => {
        hasBegun = true;
        await app.process.sleep(bodyMs);
        await client.producer().send({ topic: "invoices", value: "paid" });
      };
      const { client, close } = await start(app, handle, options);
      await shop.until(() => hasBegun);
      await close();
      expect(await shop.site.records("invoices")).toHaveLength(1);
      expect(await leftFor(start, shop)).toEqual(isCommitting ? [] : ["0"]);
      expect(warningsOf(app, /close/)).toEqual([]);
    }),
  );

  it("waits only briefly for a body that awaits close itself, and names the option", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const app = shop.app();
      let tookMs: number;
      const { close } = await start(app, async () => {
        const sinceMs = app.process.nowMs;
        await close();
        tookMs = app.process.nowMs - sinceMs;
      });
      await shop.until(() => tookMs);
      expect(tookMs).toBeLessThan(3_500);
      expect(warningsOf(app, /loopTimeoutMs/)).toHaveLength(1);
      expect(await leftFor(start, shop)).toEqual(["0"]);
    }));

  it("does not wait for an idle loop", () =>
    Shop.run({ records: 1 }, async (shop) => {
      const { close } = await start(shop.app(), () => undefined);
      await shop.sleep(10_000);
      const sinceMs = shop.simulation.nowMs;
      await close();
      expect(shop.simulation.nowMs - sinceMs).toBeLessThan(500);
    }));
});

each(operators)("%s at close", (_, start) => {
  it("commits what it has processed, and leaves the rest of its batch", () =>
    Shop.run({ records: 200 }, async (shop) => {
      const app = shop.app();
      const seen = [];
      const { close } = await start(app, (n) => {
        app.process.compute(50);
        seen.push(`${n}`);
      });
      await shop.until(() => seen.length > 5);
      await close();
      expect(seen.length).toBeLessThan(20);
      expect([...seen, ...(await leftFor(start, shop))]).toEqual(
        Array.from({ length: 200 }, (_, n) => `${n}`),
      );
      expect(await shop.site.records("invoices")).toHaveLength(200);
    }));
});
