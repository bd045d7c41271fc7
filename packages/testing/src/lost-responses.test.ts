import { ClusterClient } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import { expect, it, onTestFinished, vi } from "vitest";
import { createTestCluster } from "./index.js";

it("creates a test cluster's topics although responses are lost, and refuses a second creation", async () => {
  const { request } = ClusterClient.prototype;
  let creations = 0;
  const spy = vi.spyOn(ClusterClient.prototype, "request");
  spy.mockImplementation(async function (this: ClusterClient, ...args) {
    const answer = await request.apply(this, args);
    if (args[1] === "createTopics" && creations++ % 2 === 0) {
      throw new MillraceError("NETWORK_EXCEPTION");
    }
    return answer;
  });
  onTestFinished(() => spy.mockRestore());

  await using cluster = await createTestCluster({ brokers: 1, topics: ["a", "b"] });
  expect(creations).toBe(4);
  expect(await cluster.records("b")).toEqual([]);
  await expect(cluster.createTopic("a")).rejects.toMatchObject({ code: "TOPIC_ALREADY_EXISTS" });
});
