import { afterAll, beforeAll, expect, it } from "vitest";
import { CountedWork, withWorkCounter } from "../../support/process/counted-work.js";
import { enforceAcls, longRequests, type Target } from "../../support/wire/long-requests.js";
import { RawClient } from "../../support/wire/raw-client.js";
import { Scene } from "./scene.js";

/**
 * The longest time for which one request may block the broker. It is not measured by a clock: the
 * broker's calls and loop iterations are counted, and converted at a fixed speed.
 */
const BLOCKED_MS_MAX = 100;

const scene = new Scene();
let target: Target;
let work: CountedWork;

beforeAll(async () => {
  const broker = await scene.broker({ environment: withWorkCounter });
  work = new CountedWork(broker);
  target = { port: broker.port, forbidden: await enforceAcls(broker.url), partitions: 3 };
  // The first request for a coordinator creates the topic of the groups.
  const client = await RawClient.greeted(broker.port);
  await client.request("findCoordinator", { groupIds: ["the first"] });
  client.destroy();
});
afterAll(() => scene.end());

// Vitest would cut a `$name` short.
const cases = longRequests.map((request) => [request.name, request] as const);

it.each(cases)("a long list does not block the broker: %s", async (_, request) => {
  const blockedMs = await work.longestRoundMs(await request.prepare(target));
  expect(blockedMs).toBeGreaterThan(0);
  expect(blockedMs).toBeLessThan(BLOCKED_MS_MAX);
});
