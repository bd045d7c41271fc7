// A stream application gives right results, or stops with the cause, when its surroundings differ
// from the usual: the broker's defaults, other producers' transactions, and its own stored state.

import { ClusterClient } from "@millrace/client-core";
import { createNodeRuntime } from "@millrace/runtime/node";
import { Streams, tumbling } from "@millrace/streams";
import { createTestBroker } from "@millrace/testing";
import { cbor, json } from "millrace";
import { expect, it, onTestFinished } from "vitest";
import { openTransaction } from "../backups/open-transaction.js";

const HOUR_MS = 3_600_000;

async function start(config = {}) {
  const broker = await createTestBroker({ config });
  onTestFinished(() => broker.close());
  const client = broker.client();
  await broker.createTopic("in");
  await broker.createTopic("out");
  const read = async (topic = "out") =>
    (await broker.records(topic)).map((record) => record.json());
  const send = (value, timestamp?) =>
    client.producer().send({ topic: "in", key: "a", value: JSON.stringify(value), timestamp });
  const appWith = (options = {}) =>
    new Streams({ client, name: "app", commitIntervalMs: 10, ...options });
  const runUntil = async (app, count) => {
    const stop = new AbortController();
    const running = app.run({ signal: stop.signal });
    const enough = (async () => {
      while (!stop.signal.aborted && (await read()).length < count) {
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    })();
    await Promise.race([running, enough]).finally(() => stop.abort());
    await Promise.all([running, enough]);
  };
  return { appWith, broker, client, read, runUntil, send };
}

it("keeps event times across keyBy, whatever the broker's defaults for timestamps", async () => {
  const { appWith, read, runUntil, send } = await start({
    "log.message.timestamp.type": "LogAppendTime",
  });
  await send({ at: HOUR_MS });
  const app = appWith();
  app
    .stream("in", { timestamp: ({ value }) => value.at })
    .keyBy("all", () => "all")
    .window(tumbling({ sizeMs: HOUR_MS, graceMs: 0 }))
    .count("n")
    .updates()
    .to("out");
  await runUntil(app, 1);
  expect(await read()).toMatchObject([{ start: HOUR_MS, result: 1 }]);
});

it("makes a dead letter of a record whose event time its output refuses", async () => {
  const { appWith, read, runUntil, send } = await start();
  const future = { at: Date.now() + 2 * HOUR_MS };
  await send(future);
  await send({ at: 0 });
  const app = appWith({ deadLetter: "dead", retry: { attempts: 1 } });
  app.stream("in", { timestamp: ({ value }) => value.at }).to("out");
  await runUntil(app, 1);
  expect([await read(), await read("dead")]).toEqual([[{ at: 0 }], [future]]);
});

it("does not take an input for idle while an open transaction blocks it", async () => {
  const { appWith, broker, client, read, send } = await start();
  const core = new ClusterClient({ runtime: createNodeRuntime(), bootstrap: broker.url });
  onTestFinished(() => core.close());
  await send(1);
  const end = await openTransaction({ admin: client.admin(), client: core }, "in", "1");
  await send(1);
  const app = appWith({ idleMs: 100 });
  app
    .stream("in")
    .keyBy("all", () => "all")
    .window(tumbling({ sizeMs: 100, graceMs: 500 }))
    .count("n")
    .final()
    .to("out");
  const stop = new AbortController();
  const running = app.run({ signal: stop.signal });
  await expect.poll(() => app.health().processed).toBeGreaterThan(0);
  await new Promise((resolve) => setTimeout(resolve, 2_000));
  await end(true);
  const counted = async () => (await read()).reduce((sum, { result }) => sum + result, 0);
  await expect.poll(async () => (await counted()) + app.health().late).toBe(3);
  expect(await counted()).toBe(3);
  stop.abort();
  await running;
});

it("converts state that gets a serde, and stops if the serde is removed", async () => {
  const { appWith, read, runUntil, send } = await start();
  const sum = (options) => {
    const app = appWith({ deadLetter: "dead" });
    app
      .stream("in", { value: json() })
      .aggregate(
        "sum",
        () => 0,
        (total, { value }) => total + value,
        options,
      )
      .updates()
      .to("out");
    return app;
  };
  await send(12);
  await runUntil(sum({}), 1);
  await send(1);
  await runUntil(sum({ state: cbor() }), 2);
  await send(1);
  await expect(runUntil(sum({}), 3)).rejects.toMatchObject({ code: "INVALID_CONFIG_VALUE" });
  expect([await read(), await read("dead")]).toEqual([[12, 13], []]);
});
