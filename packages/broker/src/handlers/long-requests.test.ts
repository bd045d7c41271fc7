import { encodeRequest } from "@millrace/protocol";
import { joined } from "@millrace/runtime";
import { describe, expect, it } from "vitest";
import { Door } from "../testing/door.js";
import { createTopic, fetchRequest, World, wanted, withWork } from "../testing/simulated-broker.js";

const PARTITIONS = 20_000;
const numbers = Array.from({ length: PARTITIONS }, (_, partition) => partition);
const unknownTopics = numbers.map((number) => `t${number}`);

/** Requests that look at each of thousands of partitions, or topics, whether they exist or not. */
const requests: readonly (readonly [string, (topicId: string) => Uint8Array[]])[] = [
  [
    "fetch",
    (topicId) => {
      const partitions = numbers.map((partition) => wanted(topicId, 0, { partition }));
      return encodeRequest("fetch", 1, fetchRequest(partitions));
    },
  ],
  [
    "listOffsets",
    (topicId) => {
      const entry = { topicId, timestamp: -1, currentLeaderEpoch: -1 };
      const partitions = numbers.map((partition) => ({ ...entry, partition }));
      return encodeRequest("listOffsets", 1, { isolationLevel: 0, partitions });
    },
  ],
  ["describeTopics", () => encodeRequest("describeTopics", 1, { topics: unknownTopics })],
  ["metadata", () => encodeRequest("metadata", 1, { topics: unknownTopics, topicIds: [] })],
];

describe("a request that takes long", () => {
  it.each(requests)("lets others have their turn: %s", (_api, encode) => {
    const door = new Door();
    return World.run(
      async ({ client }) => {
        const topicId = await createTopic(client, "t");
        const answers: string[] = [];
        const greedy = door.enter({ send: () => void answers.push("long") });
        const modest = door.enter({ send: () => void answers.push("short") });
        greedy.onMessage(joined(encode(topicId)));
        modest.onMessage(joined(encodeRequest("describeCluster", 1, {})));
        await Promise.all([greedy.whenIdle(), modest.whenIdle()]);
        expect(answers).toEqual(["short", "long"]);
      },
      {},
      { change: (runtime) => door.change(withWork(runtime)) },
    );
  });

  it("has its turn after others though many like it waited for the same", () => {
    const door = new Door();
    return World.run(
      async ({ client }) => {
        await createTopic(client, "t");
        const answers: string[] = [];
        const greedy = door.enter({ send: () => void answers.push("long") });
        const modest = door.enter({ send: () => void answers.push("short") });
        for (let number = 1; number <= 5; number++) {
          const request = { topics: unknownTopics.slice(0, 1_000), topicIds: [] };
          greedy.onMessage(joined(encodeRequest("metadata", number, request)));
        }
        modest.onMessage(joined(encodeRequest("metadata", 1, { topics: ["new"], topicIds: [] })));
        await Promise.all([greedy.whenIdle(), modest.whenIdle()]);
        expect(answers.indexOf("short")).toBeLessThan(3);
      },
      {},
      { change: (runtime) => door.change(withWork(runtime)) },
    );
  });
});
