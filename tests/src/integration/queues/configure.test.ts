// A queue's settings as one map, and the two requests by which the previous release changes them.

import { ClusterClient } from "@millrace/client-core";
import { silentLogger } from "@millrace/runtime";
import { createNodeRuntime } from "@millrace/runtime/node";
import { createTestBroker } from "@millrace/testing";
import { expect, it, onTestFinished } from "vitest";

const unset = { paused: false, rateLimit: null };

it("changes several settings at once, and resets them with null", async () => {
  await using broker = await createTestBroker();
  const { queues } = broker.client().admin();
  const all = {
    paused: true,
    rateLimit: { max: 5, perMs: 1_000 },
    maxRunning: 7,
    prioritized: true,
    keepUnfinished: false,
    lockMs: 90_000,
  };
  await queues.configure("mails", all);
  await queues.configure("mails", { maxRunning: undefined });
  expect(await queues.settings("mails")).toEqual(all);
  await queues.configure("mails", Object.fromEntries(Object.keys(all).map((name) => [name, null])));
  expect(await queues.settings("mails")).toEqual(unset);
});

it.each([
  [{ maxRuning: 2 }, /unknown queue setting maxRuning; there are .*maxRunning/],
  [{ pausedKeys: ["acme"] }, /unknown queue setting pausedKeys/],
  [{ maxRunning: -1 }, /maxRunning: expected a whole number/],
  [{ prioritized: "true" }, /prioritized: expected true or false/],
  [{ rateLimit: { max: 5 } }, /rateLimit: expected/],
  [{ limitPerKey: "5/1000" }, /limitPerKey: expected null, or \{ max, perMs \}/],
  [{ rateLimit: [] }, /rateLimit: expected/],
  [{ lockMs: 5 }, /lockMs: expected a whole number from 1000/],
])("refuses %j, and changes nothing", async (wrong, message) => {
  await using broker = await createTestBroker();
  const { queues } = broker.client().admin();
  await expect(
    queues.configure("mails", { paused: true, keepUnfinished: false, ...wrong }),
  ).rejects.toMatchObject({ code: "INVALID_CONFIG", message: expect.stringMatching(message) });
  expect(await queues.settings("mails")).toEqual(unset);
});

it("changes nothing if one setting needs a single partition", async () => {
  await using broker = await createTestBroker();
  const admin = broker.client().admin();
  await admin.createTopic("mails", { partitions: 2 });
  await expect(
    admin.queues.configure("mails", { paused: true, keepUnfinished: false, maxRunning: 2 }),
  ).rejects.toMatchObject({ code: "INVALID_CONFIG" });
  expect(await admin.queues.settings("mails")).toEqual(unset);
});

it("serves the requests of the previous release", async () => {
  await using broker = await createTestBroker();
  const { queues } = broker.client().admin();
  const runtime = createNodeRuntime({ logger: silentLogger });
  const core = new ClusterClient({ runtime, bootstrap: broker.url });
  onTestFinished(() => core.close());
  const groupId = "mails";
  await queues.resume(groupId);
  const rateLimit = { max: 5, perMs: 1_000 };
  const pause = { groupId, paused: true, rateLimit, removesRateLimit: false };
  await core.request("any", "alterQueueSettings", pause);
  const limits = { groupId, maxRunning: 3, maxRunningPerKey: null, lockMs: 5_000 };
  const expiry = { keepUnfinished: false, expiresUnfinished: true };
  const { body } = await core.request("any", "limitQueue", { ...limits, ...expiry });
  expect(body.isWhole).toBe(true);
  expect(await queues.settings(groupId)).toEqual({
    paused: true,
    rateLimit,
    maxRunning: 3,
    lockMs: 5_000,
    keepUnfinished: false,
  });
  const reset = { groupId, paused: null, rateLimit: null, removesRateLimit: true };
  await core.request("any", "alterQueueSettings", reset);
  await core.request("any", "limitQueue", { ...limits, maxRunning: 0, lockMs: null });
  expect(await queues.settings(groupId)).toEqual({ ...unset, paused: true, keepUnfinished: false });
});
