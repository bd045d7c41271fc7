import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { alterQueue, queueObjects } from "../commands/features/queue-objects.js";
import { roleChangeRecord } from "../commands/topics/topic-roles.js";
import { configResourceKey, emptyImage } from "./metadata-image.js";
import { roleOf } from "./topic-roles.js";

const file = new URL("../../../protocol/vectors/queue-rows.json", import.meta.url);
const { queue, role } = JSON.parse(readFileSync(file, "utf8"));

it("writes a topic's role and a queue's object as the vectors have them", () => {
  const change = { topicId: role.key, role: "steps", owner: "orders" };
  expect(roleChangeRecord(change, 1_800_000_000_000)).toMatchObject({ body: role });
  expect(
    alterQueue(emptyImage(), { groupId: "orders", subscriptions: ["orders"], keepsExpired: true }),
  ).toMatchObject({ records: [{ body: queue }] });
});

it("reads both", () => {
  const image = emptyImage();
  for (const { key, resourceName, value } of [role, queue]) {
    image.configs.set(configResourceKey("cluster", resourceName), new Map([[key, value]]));
  }
  expect(roleOf(image, role.key)).toEqual(JSON.parse(role.value));
  expect(queueObjects.get(image, "orders")).toEqual(JSON.parse(queue.value));
});
