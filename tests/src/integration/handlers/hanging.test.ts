// Handlers that never return, although their time limit has passed.

import { defineQueue, Millrace } from "millrace";
import { expect, it } from "vitest";
import { simulated } from "../sdk/sdk-world.js";

const forever = new Promise(() => undefined);
const limits = { timeoutMs: "1s", retry: { attempts: 2 }, deadLetter: "orders-dead" };
const hung = { code: "REQUEST_TIMED_OUT", details: { event: "timeout", isStillRunning: true } };

async function fill(client, values) {
  await client.admin().createTopic("orders");
  await client.producer().send(values.map((value) => ({ topic: "orders", value })));
}

/** Runs the group in a new process, which dies after ten minutes. Resolves to the run's error. */
async function lifetime({ sleep, world }, start) {
  const machine = world.simulation.node("billing");
  const client = new Millrace({ bootstrap: world.prod.host.urls, runtime: machine.runtime() });
  const running = start(client.consumer({ group: "billing", topics: "orders" }));
  const outcome = await Promise.race([running.catch((error) => error), sleep(600_000)]);
  machine.crash();
  return outcome;
}

const lettersOf = async (client) =>
  (await client.deadLetters("orders-dead")).open.map(({ record }) => record.text());

it("ends a group's run before any later record, and counts the attempt", () =>
  simulated(async (scene) => {
    await fill(scene.client, ["bad", "good"]);
    const calls = [];
    const handler = (record, { attempt }) => {
      calls.push(`${record.text()}#${attempt}`);
      return record.text() === "bad" ? forever : undefined;
    };
    const live = () => lifetime(scene, (consumer) => consumer.run(handler, limits));
    const sinceMs = scene.world.simulation.nowMs;
    expect(await live()).toMatchObject(hung);
    expect(scene.world.simulation.nowMs - sinceMs).toBeGreaterThan(301_000);
    expect(await live()).toMatchObject(hung);
    expect(calls).toEqual(["bad#1", "bad#2"]);
    expect(await lettersOf(scene.client)).toEqual(["bad"]);
    expect(await live()).toBeUndefined();
    expect(calls).toEqual(["bad#1", "bad#2", "good#1"]);
  }));

it("finds the record that makes a list hang", () =>
  simulated(async (scene) => {
    await fill(scene.client, ["a", "bad", "b"]);
    const calls = [];
    const handler = (records) => {
      calls.push(records.map((record) => record.text()).join());
      return calls.at(-1).includes("bad") ? forever : undefined;
    };
    const live = () => lifetime(scene, (consumer) => consumer.runBatches(handler, limits));
    for (const _ of [1, 2, 3, 4]) {
      expect(await live()).toMatchObject(hung);
    }
    expect(await live()).toBeUndefined();
    expect(calls).toEqual(["a,bad,b", "a,bad,b", "a", "bad", "bad", "b"]);
    expect(await lettersOf(scene.client)).toEqual(["bad"]);
  }));

it.each([
  ["fails a job's attempt after five minutes", undefined, ["bad#1", "good#1", "bad#2"]],
  ["holds without a bound if that was asked for", true, ["bad#1"]],
])("%s", (_, holdAfterTimeout, expected) =>
  simulated(async ({ client, sleep }) => {
    const queue = client.queue(defineQueue("mails"));
    await queue.add("bad");
    await queue.add("good");
    const calls = [];
    const handler = ({ data }, { attempt }) => {
      calls.push(`${data}#${attempt}`);
      return calls.length === 1 ? forever : undefined;
    };
    void queue.work(handler, { timeoutMs: "1s", holdAfterTimeout });
    await sleep(295_000);
    expect(calls).toEqual(["bad#1"]);
    await sleep(30_000);
    expect(calls).toEqual(expected);
  }),
);
