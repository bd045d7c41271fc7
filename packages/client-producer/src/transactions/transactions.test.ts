import { isMillraceError, MillraceError } from "@millrace/protocol";
import { expect, it } from "vitest";
import { ProducerScript, record, settle } from "../test-support/scripted-cluster.js";
import { type Transaction, Transactions } from "./transactions.js";

it("takes a new producer id when the cluster has forgotten the one of the last transaction", async () => {
  const cluster = new ProducerScript();
  const transactions = new Transactions(cluster);
  await transactions.run((tx) => tx.send(record("in the evening")));
  cluster.isHolding = true;
  const next = transactions.run((tx) => tx.send(record("in the morning")));
  await settle();
  cluster.isHolding = false;
  cluster.held[0]?.answerError("INVALID_PRODUCER_ID_MAPPING");
  await next;
  expect(cluster.log).toEqual(["in the evening", "in the morning"]);
});

it("waits until the leader of a partition has heard of the producer", async () => {
  const cluster = new ProducerScript();
  cluster.retry = async (operation) => {
    const again = (error: unknown) =>
      isMillraceError(error) && error.retriable ? operation(1, 1_000) : Promise.reject(error);
    return await operation(0, 1_000).catch(again);
  };
  cluster.isHolding = true;
  const sent = new Transactions(cluster).run((tx) => tx.send(record("at once")));
  await settle();
  cluster.isHolding = false;
  cluster.held[0]?.answerError("UNKNOWN_PRODUCER_ID");
  await sent;
  expect(cluster.log).toEqual(["at once"]);
});

it("waits for brokers as long as send does, though they would have rolled back by then", async () => {
  const cluster = new ProducerScript();
  const { clock, request } = cluster;
  const unreachable = new MillraceError("CONNECTION_FAILED");
  cluster.retry = async (operation, { timeoutMs = 0 } = {}) => {
    const endMs = clock.monotonicMs() + timeoutMs;
    for (;;) {
      try {
        return await operation(0, 0);
      } catch (error) {
        if (clock.monotonicMs() >= endMs) {
          throw error;
        }
        await cluster.advance(1_000);
      }
    }
  };
  const transactions = new Transactions(cluster);
  const waited = async (): Promise<number> => {
    const startMs = clock.monotonicMs();
    const sent = transactions.run((tx) => tx.send(record("late")), { timeoutMs: 5_000 });
    await sent.catch(() => undefined);
    return clock.monotonicMs() - startMs;
  };
  cluster.topicError = unreachable;
  expect(await waited()).toBe(60_000);
  cluster.topicError = undefined;
  cluster.request = () => Promise.reject(unreachable);
  expect(await waited()).toBe(120_000);
  const backAtMs = clock.monotonicMs() + 15_000;
  cluster.request = (...asked) =>
    clock.monotonicMs() < backAtMs ? Promise.reject(unreachable) : request(...asked);
  expect(await waited()).toBe(15_000);
  expect(cluster.log).toEqual(["late"]);
});

it("tries a hundred producers: what is refused with the last is an error", async () => {
  const cluster = new ProducerScript();
  cluster.isHolding = true;
  const first = new Transactions(cluster).run((tx) => tx.send(record("never")));
  first.catch(() => undefined);
  for (let asked = 0; asked < 100; asked++) {
    await settle();
    cluster.held[asked]?.answerError("INVALID_PRODUCER_ID_MAPPING");
  }
  await expect(first).rejects.toMatchObject({ code: "INVALID_PRODUCER_ID_MAPPING" });
  expect(cluster.held).toHaveLength(100);
  expect(cluster.log).toEqual([]);
});

it("lets the brokers work on some at a time, and the others wait in order", async () => {
  const cluster = new ProducerScript();
  cluster.isHolding = true;
  const transactions = new Transactions(cluster);
  const values = Array.from({ length: 500 }, (_, index) => String(index));
  // With such a short timeout, they share no commit.
  const all = values.map((value) =>
    transactions.run((tx) => tx.send(record(value)), { timeoutMs: 500 }),
  );
  const aborted = new AbortController();
  const impatient = transactions.run((tx) => tx.send(record("never")), { signal: aborted.signal });
  await settle();
  expect(cluster.held.length).toBeLessThan(100);
  aborted.abort();
  await expect(impatient).rejects.toMatchObject({ code: "ABORTED", details: { definite: true } });
  cluster.isHolding = false;
  for (const held of cluster.held) {
    held.answer();
  }
  await Promise.all(all);
  expect(cluster.log).toEqual(values);
});

it("holds 16 MiB of text", async () => {
  const transactions = new Transactions(new ProducerScript());
  const megabytes = (count: number) => (tx: Transaction) => {
    for (let index = 0; index < count; index++) {
      tx.send(record("a".repeat(999_900)));
    }
  };
  await transactions.run(megabytes(16));
  await expect(transactions.run(megabytes(17))).rejects.toMatchObject({ code: "BUFFER_FULL" });
});

it("says what it expects when it gets no callback", async () => {
  const records = [record("as for send")] as unknown as () => void;
  const running = new Transactions(new ProducerScript()).run(records);
  await expect(running).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
});
