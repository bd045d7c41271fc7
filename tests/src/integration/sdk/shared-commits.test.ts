// Concurrent transactions share commits, and their callers must not notice. Real brokers, virtual time.

import { ClusterClient } from "@millrace/client-core";
import { Transactions } from "@millrace/client-producer/transactions";
import { MillraceError } from "@millrace/protocol";
import { expect, test } from "vitest";
import { type Scene, simulated } from "./sdk-world.js";

/** Notes each request, and lets a test hold it back or fail it. */
class WatchedClient extends ClusterClient {
  commits = 0;
  before: (api: string, body: never, signal: never) => unknown = () => {};

  override request: ClusterClient["request"] = async (target, api, body, options) => {
    await this.before(api, body, options?.signal);
    this.commits += api === "endTxn" && body.committed ? 1 : 0;
    return await super.request(target, api, body, options);
  };
}

async function shopIn({ client, sleep, world }: Scene) {
  for (const topic of ["orders", "stock"]) {
    await client.admin().createTopic(topic, { partitions: 2 });
  }
  const runtime = world.simulation.node("shop").runtime();
  const watched = new WatchedClient({ runtime, bootstrap: world.prod.host.urls });
  const transactions = new Transactions(watched);
  const { clock } = runtime;
  /** Commits one record, and fails the test if its callback runs twice. */
  const commit = async (value: string, fields: object = {}, options: object = {}) => {
    const startMs = clock.monotonicMs();
    const scopes = [];
    const code = await transactions
      .run((tx) => {
        scopes.push(tx);
        tx.send({ topic: "orders", partition: 0, value, ...fields });
      }, options)
      .then(
        () => "ok",
        (error) => `${error.code}${error.details.definite ? "" : ", perhaps"}`,
      );
    expect(scopes).toHaveLength(1);
    return { code, ms: clock.monotonicMs() - startMs, duplicates: scopes[0].duplicates };
  };
  const stored = async (): Promise<string[]> => {
    await sleep(500);
    await using consumer = client.consumer({ topics: "orders", from: "earliest" });
    const values: string[] = [];
    for await (const record of consumer.records({ until: "end" })) {
      values.push(record.text());
    }
    return values.sort();
  };
  await commit("warm", { topic: "stock" });
  watched.commits = 0;
  return { watched, clock, commit, stored, transactions };
}

const inShop = (body: (shop: Awaited<ReturnType<typeof shopIn>>) => Promise<void>): Promise<void> =>
  simulated(async (scene) => {
    const shop = await shopIn(scene);
    await body(shop);
    await shop.watched.close();
  });

const codesOf = async (calls: Promise<{ code: string }>[]): Promise<string[]> =>
  (await Promise.all(calls)).map(({ code }) => code);

const numbers = (length: number): string[] => Array.from({ length }, (_, index) => String(index));

test("64 transactions that begin together have one commit", () =>
  inShop(async ({ commit, stored, watched }) => {
    await Promise.all(numbers(64).map((value) => commit(value)));
    expect(watched.commits).toBe(1);
    expect(await stored()).toEqual(numbers(64).sort());
  }));

test("shared commits begin small, and grow on a quick line", () =>
  inShop(async ({ commit, stored, watched }) => {
    const commits: number[] = [];
    for (const _ of numbers(4)) {
      watched.commits = 0;
      await Promise.all(numbers(20).map((value) => commit(value, { key: "k".repeat(10_000) })));
      commits.push(watched.commits);
    }
    expect([commits[0], commits.at(-1)]).toEqual([18, 1]);
    expect(await stored()).toHaveLength(80);
  }));

test("a lone transaction does not wait, and one behind hanging commits waits 10 ms", () =>
  inShop(async ({ clock, commit, watched }) => {
    await commit("makes the topic known");
    const requestsAtMs: number[] = [];
    watched.before = (api) => {
      requestsAtMs.push(clock.monotonicMs());
      return api === "endTxn" && clock.sleep(5_000);
    };
    const [calls, waits] = [[], []];
    for (const value of numbers(3)) {
      const startMs = clock.monotonicMs();
      requestsAtMs.length = 0;
      calls.push(commit(value));
      await clock.sleep(1_000);
      waits.push(Math.round(requestsAtMs[0] - startMs));
    }
    expect(waits).toEqual([0, 0, 10]);
    const abort = new AbortController();
    const waiting = commit("never", {}, { signal: abort.signal });
    await clock.sleep(1);
    abort.abort();
    expect(await waiting).toMatchObject({ code: "ABORTED", ms: expect.closeTo(1, 0) });
    expect(await codesOf(calls)).toEqual(["ok", "ok", "ok"]);
  }));

test.each([
  ["UNKNOWN_TOPIC_OR_PARTITION", { topic: "missing" }],
  ["INVALID_ARGUMENT", { partition: 7 }],
  ["INVALID_TIMESTAMP", { partition: 1, timestamp: 9e12 }],
])("%s fails only the transaction that has caused it", (code, fields) =>
  inShop(async ({ commit, stored }) => {
    expect(await codesOf([commit("a"), commit("b", fields), commit("c")])).toEqual([
      "ok",
      code,
      "ok",
    ]);
    expect(await stored()).toEqual(["a", "c"]);
  }),
);

test("each transaction is told its own duplicates", () =>
  inShop(async ({ commit, stored, watched }) => {
    await commit("old", { recordId: "1" });
    const sent = [
      ["old", "1"],
      ["new", "2"],
      ["other", "2"],
      ["last", "3"],
    ];
    const results = await Promise.all(sent.map(([value, recordId]) => commit(value, { recordId })));
    expect(results.map(({ duplicates }) => duplicates)).toEqual([
      [{ topic: "orders", recordId: "1", differs: false }],
      [],
      [{ topic: "orders", recordId: "2", differs: true }],
      [],
    ]);
    expect([watched.commits, await stored()]).toEqual([2, ["last", "new", "old"]]);
  }));

test("delayed records share a commit, and arrive once", () =>
  inShop(async ({ clock, commit, stored, watched }) => {
    await Promise.all(numbers(3).map((value) => commit(value, { delayMs: 5_000 })));
    expect([watched.commits, await stored()]).toEqual([1, []]);
    await clock.sleep(6_000);
    expect(await stored()).toEqual(numbers(3));
  }));

test.each([
  ["produce", "ABORTED", ["a", "c"]],
  ["endTxn", "ok", ["a", "b", "c"]],
])("a signal that aborts at %s gives its own caller %s", (moment, code, values) =>
  inShop(async ({ commit, stored, watched }) => {
    const abort = new AbortController();
    watched.before = (api) => api === moment && abort.abort();
    const calls = [commit("a"), commit("b", {}, { signal: abort.signal }), commit("c")];
    expect(await codesOf(calls)).toEqual(["ok", code, "ok"]);
    expect([watched.commits, await stored()]).toEqual([1, values]);
  }),
);

test("a silent partition delays the other members for a second, and later ones not at all", () =>
  inShop(async ({ clock, commit, stored, watched }) => {
    watched.before = (api, body, signal) =>
      api === "produce" && body.partitions[0].partition === 1 && clock.sleep(8_000, signal);
    const slow = [commit("slow", { partition: 1 })];
    const { ms } = await commit("first");
    expect(ms).toBeGreaterThan(1_000);
    expect(ms).toBeLessThan(1_250);
    slow.push(commit("slow", { partition: 1 }));
    expect((await commit("second")).ms).toBeLessThan(250);
    expect(await stored()).toEqual(["first", "second"]);
    expect(await codesOf(slow)).toEqual(["ok", "ok"]);
    await clock.sleep(5_000);
    watched.commits = 0;
    await Promise.all([commit("shared"), commit("again")]);
    expect(watched.commits).toBe(1);
  }));

test("each transaction keeps its timeout", () =>
  inShop(async ({ clock, commit, stored, watched }) => {
    const slowUntilMs = clock.monotonicMs() + 1_000;
    watched.before = (api) =>
      api === "endTxn" && clock.monotonicMs() < slowUntilMs && clock.sleep(3_000);
    const calls = [500, 2_000, 2_000, 5_000].map((timeoutMs) =>
      commit(`${timeoutMs}`, {}, { timeoutMs }),
    );
    expect(await codesOf(calls)).toEqual([...new Array(3).fill("TRANSACTION_ABORTABLE"), "ok"]);
    expect(await stored()).toEqual(["5000"]);
  }));

test("a commit whose outcome is unknown is not repeated", () =>
  inShop(async ({ commit, watched }) => {
    const requests: string[] = [];
    watched.before = (api) => {
      requests.push(api);
      return api === "endTxn" && Promise.reject(new MillraceError("NETWORK_EXCEPTION"));
    };
    const unknown = expect.stringContaining("perhaps");
    expect(await codesOf([commit("a"), commit("b")])).toEqual([unknown, unknown]);
    expect(requests.filter((api) => api === "produce")).toHaveLength(1);
  }));

test("a member that is rolled back after its shared commit gets a further attempt", () =>
  inShop(async ({ clock, commit, stored, watched }) => {
    const delaysMs = { produce: [2_000], commit: [11_000] };
    watched.before = (api, body, signal) =>
      clock.sleep(delaysMs[body.committed ? "commit" : api]?.pop() ?? 0, signal);
    expect(await codesOf([commit("a"), commit("b")])).toEqual(["ok", "ok"]);
    expect(await stored()).toEqual(["a", "b"]);
  }));

// A sync of 6 s fits the timeout of 10 s. But a shared commit is rolled back after 1 s, and its members
// then wait for the rest of its sync and for their own, which makes 11 s.
test.each([
  ["alone", ["a"]],
  ["shared", ["a", "b"]],
])("a slow disk fails no transaction that is %s", (_, values) =>
  inShop(async ({ clock, stored, transactions, watched }) => {
    const syncMs = 6_000;
    let syncStartMs = Number.NEGATIVE_INFINITY;
    watched.before = async (api, body, signal) => {
      if (api === "produce" && body.partitions[0].partition === 1) {
        const nowMs = clock.monotonicMs();
        if (nowMs > syncStartMs) {
          // Writes within 100 ms share a sync, which begins after the previous one.
          syncStartMs = Math.max(nowMs + 100, syncStartMs + syncMs);
        }
        await clock.sleep(syncStartMs + syncMs - nowMs, signal);
      }
    };
    const order = (value) =>
      transactions.run((tx) => {
        tx.send({ topic: "orders", partition: 0, value });
        tx.send({ topic: "stock", partition: 1, value });
      });
    await Promise.all(values.map(order));
    expect(await stored()).toEqual(values);
  }),
);
