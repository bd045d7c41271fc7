// A task goes on with the next records of its batch. Every promise of `run` holds for them too.

import { AsyncLocalStorage } from "node:async_hooks";
import { nodeClock } from "@millrace/runtime/node";
import * as fc from "fast-check";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { scriptedRuntime } from "../../../client-core/src/test-support/scripted-cluster.js";
import { nodeContexts } from "../../../runtime/src/node/node-contexts.js";
import { create, Partition } from "../test-support/scripted-cluster.js";
import { Agenda } from "./agenda.js";

const numbers = (length, from = 0) => Array.from({ length }, (_, index) => from + index);
const nextTurn = () => new Promise(setImmediate);

/** The monotonic clock moves only when a handler computes. */
function backlog(counts) {
  const time = { nowMs: 0 };
  const clock = { ...nodeClock, monotonicMs: () => time.nowMs };
  const runtime = { ...scriptedRuntime(clock), contexts: nodeContexts };
  const { cluster, consumer, log } = create({}, runtime);
  const logs = [log, ...counts.slice(1).map(() => new Partition())];
  cluster.partitions.push(...logs.slice(1));
  for (const [index, each] of logs.entries()) {
    each.append(numbers(counts[index]).map(String));
  }
  onTestFinished(() => consumer.close());
  return { consumer, log, time };
}

afterEach(() => vi.restoreAllMocks());

/** Ends the run during this many calls. */
function runFor(callCount, consumer, handler) {
  const controller = new AbortController();
  let left = callCount;
  const counted = (...args) => {
    if (--left === 0) {
      controller.abort();
    }
    return handler(...args);
  };
  return consumer.run(counted, { signal: controller.signal });
}

const ways = {
  returns: (work) => work,
  resolves:
    (work) =>
    async (...args) =>
      work(...args),
};

it.each(Object.keys(ways))("a handler that %s at once needs one task for a batch", async (way) => {
  const tasks = vi.spyOn(Agenda.prototype, "finish");
  const { consumer } = backlog([500]);
  const seen = [];
  const handler = ({ offset }) => void seen.push([offset, consumer.processedPosition("t", 0)]);
  await runFor(500, consumer, ways[way](handler));
  expect(seen).toEqual(numbers(500).map((offset) => [offset, offset]));
  expect(consumer.processedPosition("t", 0)).toBe(500);
  expect(tasks).toHaveBeenCalledTimes(1);
});

it("keeps seeks, pauses, retries and stops exact", () =>
  fc.assert(
    fc.asyncProperty(
      fc.constantFrom(...Object.keys(ways)),
      fc.array(fc.constantFrom("none", "none", "none", "seek", "pause", "fail"), { maxLength: 30 }),
      fc.constantFrom("close", "abort"),
      async (way, actions, stop) => {
        const { consumer } = backlog([200]);
        const controller = new AbortController();
        let expected = { offset: 0, attempt: 1, isPaused: false };
        const wrong = [];
        let callCount = 0;
        const handler = ({ offset }, { attempt }) => {
          const processed = consumer.processedPosition("t", 0);
          const isRight = offset === expected.offset && attempt === expected.attempt;
          if (!isRight || expected.isPaused || processed !== offset) {
            wrong.push({ expected, offset, attempt, processed });
          }
          const action = actions[callCount++] ?? stop;
          expected = { offset: offset + 1, attempt: 1, isPaused: action === "pause" };
          if (action === "seek") {
            expected.offset = (offset * 7 + 3) % 100;
            consumer.seek("t", 0, expected.offset);
          } else if (action === "pause") {
            consumer.pause();
            setImmediate(() => {
              expected.isPaused = false;
              consumer.resume();
            });
          } else if (action === "fail") {
            expected = { offset, attempt: attempt + 1, isPaused: false };
            throw new Error("once more");
          } else if (action === "close") {
            void consumer.close();
          } else if (action === "abort") {
            controller.abort();
          }
        };
        const retry = { attempts: 100, backoffMs: 0 };
        await consumer.run(ways[way](handler), { retry, signal: controller.signal });
        expect(wrong).toEqual([]);
        expect(callCount).toBe(actions.length + 1);
      },
    ),
  ));

it("lets partitions take turns by the millisecond, and the event loop by the slice", async () => {
  const { consumer, time } = backlog([100, 100]);
  const calls = [];
  let turn = 0;
  let isOver = false;
  const running = runFor(200, consumer, ({ partition }) => {
    calls.push({ partition, turn });
    time.nowMs += 0.25;
  }).finally(() => {
    isOver = true;
  });
  for (; !isOver; turn++) {
    await nextTurn();
  }
  await running;
  const order = calls.slice(20, 180).map(({ partition }) => partition);
  expect(order.join("")).not.toMatch(/0{5}|1{5}/);
  const perTurn = Map.groupBy(calls, (call) => call.turn).values();
  expect(Math.max(...perTurn.map(({ length }) => length))).toBe(16);
});

it("gives each record a signal and an async context of its own", async () => {
  const { consumer } = backlog([50]);
  const storage = new AsyncLocalStorage();
  const [stores, signals] = [new Set(), new Set()];
  const handler = ({ offset }, { signal }) => {
    stores.add(storage.getStore());
    signals.add(signal);
    storage.enterWith(offset);
  };
  await storage.run("the caller's", () => runFor(50, consumer, handler));
  expect([...stores]).toEqual(["the caller's"]);
  expect(signals.size).toBe(50);
});

it("skips an expired record within a batch", async () => {
  const { consumer, log } = backlog([2]);
  log.append(["old", "older"], { headers: [{ key: "__expires.at", value: "0" }] });
  log.append(["new"]);
  const values = [];
  await runFor(3, consumer, (record) => void values.push(record.text()));
  expect(values).toEqual(["0", "1", "new"]);
});

it("drops the parts of a split list after a seek from a listener", async () => {
  const { consumer, log } = backlog([2]);
  log.append(["no JSON", "3", "4"]);
  const lists = [];
  const split = vi.spyOn(Agenda.prototype, "split");
  consumer.on("failed", () => consumer.seek("t", 0, 3));
  const handler = (list) => {
    lists.push(list.map(({ offset }) => offset));
    return list.map((record) => record.json());
  };
  await consumer.runBatches(handler, { until: "end" });
  expect(split).toHaveBeenCalledTimes(1);
  expect(lists).toEqual([numbers(5), [3, 4]]);
});
