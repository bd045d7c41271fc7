import { describe, expect, it } from "vitest";
import { createTestCluster, type TestBroker, type TestCluster } from "./index.js";

const texts = async (cluster: TestCluster, topic: string): Promise<(string | null)[]> =>
  (await cluster.records(topic)).map((record) => record.text());

/** Records sent one after the other, while `fault` happens to the topic's leader. */
async function sendThrough(
  cluster: TestCluster,
  fault: (leader: TestBroker) => unknown,
): Promise<string[]> {
  const values = Array.from({ length: 40 }, (_, index) => `${index}`);
  const producer = cluster.client().producer();
  for (const [index, value] of values.entries()) {
    if (index === 20) {
      await fault(await cluster.leader("orders"));
    }
    await producer.send({ topic: "orders", value });
  }
  return values;
}

describe("a test cluster", () => {
  it("does not wait for a controlled shutdown in kill() and close()", async () => {
    const config = { "controlled.shutdown.timeout.ms": "600000" };
    const cluster = await createTestCluster({ topics: ["orders"], config });
    await (await cluster.leader("orders")).kill();
    await cluster.close();
    expect(cluster.brokers.filter(({ isRunning }) => isRunning)).toEqual([]);
  });

  it("keeps each record on several brokers, and serves from any of them", async () => {
    await using cluster = await createTestCluster({ topics: ["orders"] });
    const client = cluster.client();
    const sent = await client.producer().send({ topic: "orders", value: "one" });
    expect(sent).toMatchObject({ offset: 0, fsynced: true });
    expect(sent.replicas).toBeGreaterThanOrEqual(2);
    for (const broker of cluster.brokers) {
      expect((await broker.records("orders")).map((record) => record.text())).toEqual(["one"]);
    }
    expect(cluster.brokers.map(({ nodeId }) => nodeId).sort()).toEqual([0, 1, 2]);
  });

  it.each([
    ["killed", (leader: TestBroker) => leader.kill()],
    ["frozen", (leader: TestBroker) => leader.freeze()],
    ["cut off", (leader: TestBroker) => leader.cutOff()],
    ["stopped and started again", (leader: TestBroker) => leader.restart()],
  ] as const)("loses and repeats nothing when the leader is %s", async (_, fault) => {
    await using cluster = await createTestCluster({ topics: ["orders"] });
    const values = await sendThrough(cluster, fault);
    expect(await texts(cluster, "orders")).toEqual(values);
  });

  it("gives a broker with an empty disk everything back", async () => {
    await using cluster = await createTestCluster({ topics: ["orders"] });
    const values = await sendThrough(cluster, (leader) => leader.restart({ wipe: true }));
    await cluster.inSync("orders");
    expect(await texts(cluster, "orders")).toEqual(values);
  });

  it("refuses what makes no sense, and closes twice", async () => {
    await expect(createTestCluster({ brokers: 0 })).rejects.toThrow("brokers: expected a number");
    const cluster = await createTestCluster({ brokers: 2 });
    await Promise.all([cluster.close(), cluster.close()]);
    expect(() => cluster.client()).toThrow(expect.objectContaining({ code: "CLOSED" }));
  });
});
