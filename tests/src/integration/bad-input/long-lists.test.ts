import { errorCode } from "@millrace/protocol";
import { Millrace } from "millrace";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { BrokerProcess } from "../../support/process/broker-process.js";
import { CountedWork, withWorkCounter } from "../../support/process/counted-work.js";
import { enforceAcls, longRequests } from "../../support/wire/long-requests.js";
import { RawClient } from "../../support/wire/raw-client.js";
import { Scene } from "./scene.js";

/**
 * The longest time for which one request may block the broker. It is not measured by a clock: the
 * broker's calls and loop iterations are counted, and converted at a fixed speed.
 */
const BLOCKED_MS_MAX = 100;

const scene = new Scene();
let broker: BrokerProcess;
let work: CountedWork;

beforeAll(async () => {
  broker = await scene.broker({ environment: withWorkCounter });
  work = new CountedWork(broker);
  await enforceAcls(broker.url);
  // The first request for a coordinator creates the topic of the groups.
  const client = await RawClient.greeted(broker.port);
  await client.request("findCoordinator", { groupIds: ["the first"] });
  client.destroy();
});
afterAll(() => scene.end());

it("a long commit in a forbidden topic does not block the broker", async () => {
  await using client = new Millrace(broker.url);
  const admin = client.admin();
  const { topicId } = await admin.createTopic("forbidden");
  const denial = {
    effect: "deny",
    operation: "read",
    patternType: "literal",
    principal: "ANONYMOUS",
    resourceType: "topic",
    name: "forbidden",
  };
  await admin.acls.add([denial]);
  // It would add work to each check in the other tests.
  await using _denial = { [Symbol.asyncDispose]: () => admin.acls.remove([denial]) };
  const position = { topicId, epoch: -1, offset: 0, leaderEpoch: -1, metadata: null };
  const partitions = Array.from({ length: 20_000 }, (_, partition) => ({ ...position, partition }));
  const raw = await RawClient.greeted(broker.port);
  scene.defer(() => raw.destroy());
  const blockedMs = await work.longestRoundMs(async () => {
    const { body } = await raw.request("offsetCommit", {
      groupId: "x",
      memberId: null,
      partitions,
    });
    expect(body.partitions.map((each) => each.errorCode)).toEqual(
      partitions.map(() => errorCode("TOPIC_AUTHORIZATION_FAILED")),
    );
  });
  expect(blockedMs).toBeLessThan(BLOCKED_MS_MAX);
});

it.each(longRequests)("a long list does not block the broker: $name", async (request) => {
  const blockedMs = await work.longestRoundMs(await request.prepare(broker.port));
  expect(blockedMs).toBeGreaterThan(0);
  expect(blockedMs).toBeLessThan(BLOCKED_MS_MAX);
});
