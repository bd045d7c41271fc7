// Jobs that crash or stall their workers, in virtual time.

import { Millrace } from "millrace";
import { describe, expect, it } from "vitest";
import { clientOf } from "../backups/shop.js";
import { numbered, valuesOf, World } from "../backups/world.js";

const queue = { group: "packers", topics: "jobs", mode: "queue" } as const;

async function fill({ prod }: World, values: string[], partitions = 1) {
  await prod.admin.createTopic("jobs", { partitions });
  await clientOf(prod)
    .producer()
    .send(values.map((value, index) => ({ topic: "jobs", partition: index % partitions, value })));
}

/** Starts a worker. `crash` kills its process, and starts the next one. */
function startWorker(world: World, name: string, handler, options = {}, warnings: string[] = []) {
  const machine = world.simulation.node(name);
  const runtime = machine.runtime();
  const logger = { ...silent, warn: (_, message) => warnings.push(message), child: () => logger };
  const crash = () => {
    machine.crash();
    void world.simulation.sleep(100).then(() => startWorker(world, name, handler, options));
    return new Promise(() => undefined);
  };
  const sleep = (ms: number) => runtime.clock.sleep(ms);
  void new Millrace({ runtime: { ...runtime, logger }, bootstrap: world.prod.host.urls })
    .consumer(queue)
    .run((record, context) => handler(record, { context, crash, machine, sleep }), options);
}

const ignore = () => undefined;
const silent = { trace: ignore, debug: ignore, info: ignore, error: ignore, fatal: ignore };

const drained = ({ prod }: World) =>
  prod.until(async () => {
    const lags = await prod.admin.groupLag(queue.group).catch(() => []);
    return lags.length > 0 && lags.every(({ lag }) => lag === 0);
  });

describe("a job that crashes its worker", () => {
  it.each([
    { nodes: 1, workers: 1, attempts: 8, crashMs: 50 },
    { nodes: 3, workers: 1, attempts: 2, crashMs: 0 },
    { nodes: 3, workers: 3, attempts: 2, crashMs: 50 },
    // Just within the 30 seconds for which a suspect runs alone.
    { nodes: 1, workers: 1, attempts: 2, crashMs: 29_500, jobMs: 20_000 },
  ])("is the only dead letter with %o", ({ attempts, crashMs, jobMs = 300, nodes, workers }) =>
    World.run(
      async (world) => {
        const poison = ["v10", "v11", "v27"];
        const [failed, done] = [new Set(), new Set()];
        await fill(world, numbered(30), nodes);
        const handler = async (record, { crash, sleep }) => {
          const job = record.text();
          await sleep(poison.includes(job) ? crashMs : jobMs);
          if (poison.includes(job)) {
            await crash();
          }
          // Each healthy job needs a second attempt, which a neighbour's crash must not use up.
          if (!failed.has(job)) {
            failed.add(job);
            throw new Error("not yet");
          }
          done.add(job);
        };
        const options = { concurrency: 8, retry: { attempts, backoffMs: 10 }, deadLetter: "dead" };
        for (let number = 0; number < workers; number++) {
          startWorker(world, `worker-${number}`, handler, options);
        }
        // The time that the jobs' two attempts take if each runs alone.
        await world.simulation.sleep(2 * 30 * jobMs);
        await drained(world);
        expect([...new Set(valuesOf(await world.prod.read("dead")))].sort()).toEqual(poison);
        expect(done.size).toBe(27);
      },
      { nodes },
    ),
  );

  it("lets its neighbours finish without a dead-letter topic", () =>
    World.run(async (world) => {
      const done = new Set();
      let crashes = 0;
      await fill(world, numbered(20));
      const handler = async (record, { crash, sleep }) => {
        await sleep(record.offset === 0 ? 50 : 300);
        await (record.offset === 0 ? ++crashes && crash() : done.add(record.offset));
      };
      startWorker(world, "worker", handler, { concurrency: 20 });
      await world.prod.until(
        () => done.size === 19,
        () => `${done.size} after ${crashes} crashes`,
      );
    }));

  it("stops no other job if it hangs afterwards", () =>
    World.run(async (world) => {
      const done: string[] = [];
      await fill(world, ["hangs", "beside"]);
      const handler = async (record, { crash, sleep }) => {
        await sleep(50);
        if (record.text() === "hangs") {
          await (record.attempt <= 2 ? crash() : new Promise(ignore));
        }
        done.push(record.text());
      };
      startWorker(world, "worker", handler, { concurrency: 5 });
      await world.simulation.sleep(5_000);
      await clientOf(world.prod).producer().send({ topic: "jobs", value: "later" });
      await world.prod.until(() => done.includes("later"));
    }));
});

describe("a job that blocks the event loop beyond its lock", () => {
  const shortLocks = { broker: { "group.share.record.lock.duration.ms": "3000" } };

  async function runBlocking(world: World, afterwards: (context) => unknown) {
    const warnings: string[] = [];
    let runs = 0;
    await fill(world, ["render"]);
    const handler = async (record, { context, machine, sleep }) => {
      runs += 1;
      if (record.attempt <= 4) {
        machine.pause(3_500);
        await sleep(3_600);
        afterwards(context);
      }
    };
    for (const name of ["one", "two"]) {
      startWorker(world, name, handler, {}, warnings);
    }
    await drained(world);
    return { runs, warnings };
  }

  it("is done after its first success, and the log names the cause", () =>
    World.run(async (world) => {
      const { runs, warnings } = await runBlocking(world, ignore);
      expect(runs).toBe(2);
      expect(warnings).toContainEqual(expect.stringMatching(/event loop.*lockMs/));
    }, shortLocks));

  it("runs again if its handler may have stopped at the aborted signal", () =>
    World.run(async (world) => {
      const { runs } = await runBlocking(world, ({ signal }) => expect(signal.aborted).toBe(true));
      expect(runs).toBe(5);
    }, shortLocks));
});
