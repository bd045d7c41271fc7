// A user comes back just after a deadline. The result is harmless, or it was announced.
// docs/reference/limits.md lists these states.

import { silentLogger } from "@millrace/runtime";
import { Simulation } from "@millrace/simulation";
import { createTestBroker } from "@millrace/testing";
import { defineQueue, Millrace } from "millrace";
import { describe, expect, it, vi } from "vitest";
import { Site, type SiteOptions } from "../../harnesses/sim/site.js";
import { millrace } from "../../support/cli/millrace.js";

const DAY_MS = 86_400_000;

function simulate(options: SiteOptions, test: (scene) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1, maxVirtualMs: DAY_MS });
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (_, text) => warnings.push(text), child: () => logger };
  return simulation.run(async () => {
    const site = await Site.start(simulation, "eu", { ...options, logger });
    const app = simulation.node("app");
    const connect = () => new Millrace({ runtime: app.runtime(), bootstrap: site.host.urls });
    /** The days pass at once, and the brokers then run for a while. */
    const pass = async (days: number, runMs: number) => {
      for (const machine of [...site.machines, app, simulation.node("eu-client")]) {
        machine.clock.skip(days * DAY_MS);
      }
      await simulation.sleep(runMs);
    };
    await test({ connect, pass, simulation, site, warnings });
  });
}

describe("a group that returns after eight days", () => {
  const afterBreak = (broker, retention: string, check) =>
    simulate({ broker }, async ({ connect, pass, site, warnings }) => {
      await site.admin.createTopic("orders", { config: { "retention.ms": retention } });
      const bill = async () => {
        const client = connect();
        const values: string[] = [];
        const consumer = client.consumer({ group: "billing", topics: "orders" });
        for await (const record of consumer.records({ until: "end" })) {
          values.push(record.text());
        }
        await client.close();
        return values;
      };
      await bill();
      await site.write("orders", ["waiting"]);
      // Offsets expire only when the clock has been steady for an hour.
      await pass(8, 81 * 60_000);
      await site.write("orders", ["new"]);
      check(
        await bill(),
        warnings.filter((text) => text.includes("offsets expired")),
      );
    });

  it("gets the records that its topic still has", () =>
    afterBreak({}, "30d", (values, logged) =>
      expect([values, logged]).toEqual([["waiting", "new"], []]),
    ));

  it("goes on at the oldest record, if retention has deleted its next one", () =>
    afterBreak({}, "1d", (values, logged) => expect([values, logged]).toEqual([["new"], []])));

  it("has expired, with a log line, if an operator has set the retention of offsets", () =>
    afterBreak({ "offsets.retention.minutes": "10080" }, "30d", (values, logged) =>
      expect([values, logged.length]).toEqual([["waiting", "new"], 1]),
    ));
});

describe("a dead letter", () => {
  async function fail(broker, config) {
    const client = broker.client({ logger: silentLogger });
    await client.admin().createTopic("hooks", { config });
    const queue = client.queue(defineQueue("hooks", { retry: { attempts: 1 } }));
    await queue.add(1, { id: "a" });
    void queue.work(() => Promise.reject(new Error("down")));
    await vi.waitFor(async () => expect((await queue.job("a")).state).toBe("failed"), 20_000);
    return client;
  }

  it("is announced in health before retention deletes it, and counted afterwards", async () => {
    await using broker = await createTestBroker();
    const client = await fail(broker, {});
    await client.admin().alterConfig({ topic: "hooks-dead" }, { set: { "retention.ms": 100 } });
    await vi.waitFor(async () => {
      const { stdout } = await millrace(["cluster", "health", "-b", broker.url]);
      expect(stdout).toMatch(/hooks-dead.*past half/);
    }, 20_000);
    await broker.advance("1h");
    await vi.waitFor(async () => {
      const metrics = await (await fetch(`${broker.url.replace("ws", "http")}/metrics`)).text();
      expect(metrics).toMatch(/undelivered_records_total\{(?=.*hooks-dead)(?=.*retention).*\} 1\n/);
    }, 20_000);
  });
});

it("a replica that returns after its tombstones' time brings no deleted key back", () =>
  simulate({ nodes: 3 }, async ({ connect, pass, site }) => {
    const config = {
      "cleanup.policy": "compact",
      "min.cleanable.dirty.ratio": "0",
      "max.compaction.lag.ms": 1_000,
    };
    await site.admin.createTopic("users", { partitions: 1, replicationFactor: 3, config });
    const producer = connect().producer();
    const send = (key: string, value: string | null) =>
      producer.send({ topic: "users", key, value });
    await send("ada", "secret");
    await pass(0, 2_000);
    site.host.hosts[2].crash({}, 200_000);
    await send("ada", null);
    for (const key of ["bob", "eve", "joe"]) {
      await send(key, "x");
      await pass(2, 50_000);
    }
    await pass(0, 120_000);
    const hasSecret = () =>
      site.host.logs("users", 0, () => true).map((log) => Buffer.from(log).includes("secret"));
    expect(hasSecret()).toEqual([false, false, false]);
    // With all replicas in sync, the tombstone goes too.
    await pass(2, 60_000);
    expect((await site.records("users")).map(({ key }) => key)).toEqual(["bob", "eve", "joe"]);
  }));

it("a producer that was idle for two days stores its next records once", () =>
  simulate({}, async ({ connect, pass, site }) => {
    await site.admin.createTopic("orders");
    const client = connect();
    const producer = client.producer();
    const sendBoth = async (value: string) => {
      await producer.send({ topic: "orders", value });
      await client.transaction((tx) => tx.send({ topic: "orders", value: `${value} too` }));
    };
    await sendBoth("before");
    await pass(2, 20 * 60_000);
    await sendBoth("after");
    const values = (await site.records("orders")).map(({ value }) => value);
    expect(values).toEqual(["before", "before too", "after", "after too"]);
  }));

it("a queue without workers keeps its progress for weeks, and runs no finished job again", () =>
  simulate({}, async ({ connect, pass, site }) => {
    await site.admin.createTopic("mails", { config: { "retention.ms": "90d" } });
    const workOnce = async (data: string) => {
      const client = connect();
      const queue = client.queue(defineQueue("mails"));
      const seen: unknown[] = [];
      await queue.add(data);
      await queue.work((job) => {
        seen.push(job.data);
        void client.close();
      });
      await client.close();
      return seen;
    };
    await workOnce("first");
    await pass(30, 81 * 60_000);
    expect(await workOnce("second")).toEqual(["second"]);
  }));

it("a token is refused after its lifetime", () =>
  simulate({}, async ({ pass, simulation, site }) => {
    const logIn = (auth) =>
      new Millrace({ runtime: simulation.node("app").runtime(), bootstrap: site.host.urls, auth });
    const password = "a-password-for-this-test";
    await site.admin.users.create("alice", password);
    const { token } = await logIn({ username: "alice", password }).admin().tokens.create();
    await expect(logIn({ token }).admin().listTopics()).resolves.toEqual([]);
    await pass(1 / 24, 1_000);
    await expect(logIn({ token }).admin().listTopics()).rejects.toMatchObject({
      code: "SASL_AUTHENTICATION_FAILED",
    });
  }));
