import { errorCode } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { expect, it, vi } from "vitest";
import { parseBrokerConfig } from "../config/broker-config.js";
import { GroupCoordinators } from "./group-coordinators.js";
import { logStartsOf } from "./offset-retention.js";

const topic = { name: "t", topicId: "id", partitions: [{ leader: 0 }, { leader: 0 }] };
const image = {
  topicsById: new Map([["id", topic]]),
  topicsByName: new Map([["t", topic]]),
  configs: new Map(),
};
const controller = { image, subscribe: () => undefined };

it("takes no log start from a partition whose leader answers with an error", async () => {
  const partitions = [
    { topicId: "id", partition: 0, offset: 5, errorCode: 0 },
    { topicId: "id", partition: 1, offset: -1, errorCode: errorCode("NOT_LEADER_OR_FOLLOWER") },
  ];
  const nodes = { request: async () => ({ body: { partitions } }) };
  const starts = await logStartsOf({ controller, nodes }, new Map([["id", new Set([0, 1])]]));
  expect(starts.get("id")).toEqual(new Map([[0, 5]]));
});

it("warns in health for as long as groups crowd the coordinator's memory", () => {
  const config = parseBrokerConfig({});
  const groups = { stateBytes: 0.7 * config.groups.stateBytesMax };
  const shards = { add: () => ({ opened: () => [{ groups }] }) };
  const stalls = { blocked: vi.fn(), resolved: vi.fn() };
  const runtime = { logger: silentLogger, stalls };
  const coordinators = new GroupCoordinators({ config, controller, runtime, shards });
  coordinators.reportCrowding();
  const [work, cause] = stalls.blocked.mock.lastCall;
  expect(cause).toMatch(/70 %.*offsets\.retention\.minutes/);
  groups.stateBytes = 0;
  coordinators.reportCrowding();
  expect(stalls.resolved.mock.calls).toEqual([[work]]);
});
