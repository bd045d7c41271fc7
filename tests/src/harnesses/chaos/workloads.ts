// The workloads that only chaos runs. Their checks need topics that keep all records.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Streams } from "@millrace/streams";
import { avro } from "millrace/avro";
import { CHECK_TIMEOUT_MS, eventually, readCounts } from "../rig/reading.js";
import { type Context, Expectations, type Workload } from "../rig/workloads.js";

export interface ChaosContext extends Context {
  readonly bootstrap: readonly string[];
}

export const chaosTopics = ["hooks", "typed", "clicks", "totals"];

const PAGES = 10;
const STEPS_PER_SCHEMA = 10;
const POST_TIMEOUT_MS = 10_000;
const RESTORE_EVERY_MS = 10_000;

function httpPosts({ bootstrap, client }: ChaosContext): Workload {
  const expected = new Expectations();
  return {
    async step(number) {
      const body = `hook-${number}`;
      expected.set(body, [0, 1]);
      for (const turn of [number, number + 1]) {
        const origin = bootstrap[turn % bootstrap.length]?.replace(/^ws/, "http");
        const response = await fetch(`${origin}/v1/topics/hooks`, {
          method: "POST",
          body,
          headers: { "idempotency-key": body, connection: "close" },
          signal: AbortSignal.timeout(POST_TIMEOUT_MS),
        });
        assert.equal(response.status, 200, await response.text());
        expected.set(body, [1]);
      }
    },
    check: async () => expected.compare(await readCounts(client, "hooks")),
  };
}

function schemas({ client }: Context): Workload {
  const sent = new Set<number>();
  const topicOf = (version: number) => {
    const fields = [`field${version}`, "number"].map((name) => ({ name, type: "int", default: 0 }));
    const value = avro<{ number: number }>({ type: "record", name: "Typed", fields });
    return client.topic("typed", { value, register: true });
  };
  return {
    async step(number) {
      await topicOf(Math.floor(number / STEPS_PER_SCHEMA)).send({ value: { number } });
      sent.add(number);
    },
    async check() {
      const used = new Set([...sent].map((number) => Math.floor(number / STEPS_PER_SCHEMA)));
      const versions = await client.schemas.versions("typed-value");
      assert(versions.length >= used.size, "the registry has lost a schema");
      await using consumer = topicOf(0).consumer({ from: "earliest" });
      const signal = AbortSignal.timeout(CHECK_TIMEOUT_MS);
      for await (const { value } of consumer.records({ until: "end", signal })) {
        sent.delete(value.number);
      }
      assert.equal(sent.size, 0, `typed records are lost: ${[...sent].join()}`);
    },
  };
}

function streamApplication({ client, producer }: Context): Workload {
  const app = new Streams({ client, name: "counting" });
  app
    .stream("clicks")
    .keyBy("by-page", ({ value }) => String(value))
    .count("per-page")
    .updates()
    .to("totals");
  let failure: unknown;
  app.run().catch((error: unknown) => {
    failure = error;
  });
  return {
    async step(number) {
      const value = String(number % PAGES);
      await producer.send({ topic: "clicks", key: value, value });
    },
    async check() {
      const totals = client.table("totals");
      await totals.ready();
      await eventually(async () => {
        assert.ifError(failure);
        assert.deepEqual(new Map(totals), await readCounts(client, "clicks"));
      });
    },
  };
}

/** Restores a topic under a new name now and then, while the faults go on. */
function topicRestores({ admin, client }: Context): Workload {
  const restored: string[] = [];
  const restore = async (as: string): Promise<void> => {
    restored.push((await admin.restoreTopic("debits", { as })).name);
  };
  return {
    async step(number) {
      await sleep(RESTORE_EVERY_MS);
      await restore(`debits-${number}`);
    },
    async check() {
      // The faults may have left no time for a backup.
      await eventually(() => admin.backups.create());
      await restore("debits-last");
      const original = await readCounts(client, "debits");
      for (const name of restored) {
        for (const [value, count] of await readCounts(client, name)) {
          assert.equal(count, original.get(value), `${name} has ${value} ${count} times`);
        }
      }
    },
  };
}

/** Each starts its workload on the existing `chaosTopics`. Closing the client ends it. */
export const chaosWorkloads: Readonly<Record<string, (context: ChaosContext) => Workload>> = {
  "HTTP posts": httpPosts,
  "typed records": schemas,
  "stream inputs": streamApplication,
  "topic restores": topicRestores,
};
