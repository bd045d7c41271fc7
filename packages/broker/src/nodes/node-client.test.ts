import { encodeCbor } from "@millrace/protocol";
import { describe, expect, it, vi } from "vitest";
import { ClusterSecret } from "../security/cluster-secret.js";
import { BROKER_URL, World } from "../testing/simulated-broker.js";
import { decodePlain } from "./command-codec.js";
import { NodeClient } from "./node-client.js";

const SECRET = "a-secret-of-many-characters";
const channel = "control" as const;

/** A node that knows where the simulated broker is, under the id 0. */
function nodeOf(
  world: World,
  clusterId: string,
  urlOf = (nodeId: number) => (nodeId === 0 ? BROKER_URL : undefined),
): NodeClient {
  const runtime = world.clientRuntime;
  return new NodeClient({
    runtime,
    nodeId: 1,
    clusterId,
    secret: new ClusterSecret(SECRET, runtime),
    urlOf,
  });
}

/** The broker is not stopped at the end: some tests have killed it. */
function inWorld(body: (all: { world: World; node: NodeClient }) => Promise<void>): Promise<void> {
  const world = new World();
  return world.simulation.run(async () => {
    const { logs } = await world.start({}, { clusterSecret: SECRET });
    const node = nodeOf(world, logs.clusterId);
    await body({ world, node });
    await node.close();
  });
}

describe("a node's connections to others", () => {
  it("are proved, and carry what only nodes may ask", () =>
    inWorld(async ({ node }) => {
      const request = encodeCbor({ names: ["none"], topicIds: [] });
      const { body } = await node.request(
        0,
        "envelope",
        { command: "deleteTopics", request },
        { channel },
      );
      expect(decodePlain(body.response)).toMatchObject([{ error: "UNKNOWN_TOPIC_OR_PARTITION" }]);
      const newer = node.request(0, "envelope", { command: "toString", request }, { channel });
      await expect(newer).rejects.toMatchObject({ code: "UNSUPPORTED_VERSION" });
    }));

  it("cause no warning of a leak when many are dialled at once", () =>
    inWorld(async ({ world }) => {
      using warnings = vi.spyOn(process, "emitWarning");
      const node = nodeOf(world, "any", (nodeId) => `ws://absent-${nodeId}:9092`);
      const body = { command: "none", request: encodeCbor({}) };
      await Promise.allSettled(
        Array.from({ length: 12 }, (_, nodeId) =>
          node.request(nodeId, "envelope", body, { channel }),
        ),
      );
      await node.close();
      expect(warnings).not.toHaveBeenCalled();
    }));

  it("carry a change of many partitions, however small the frames of clients are", () =>
    inWorld(async ({ node }) => {
      const names = Array.from(
        { length: 60_000 },
        (_, index) => `a-topic-that-is-not-there-${index}`,
      );
      const request = encodeCbor({ names, topicIds: [] });
      expect(request.length).toBeGreaterThan(1_500_000);
      const body = { command: "deleteTopics", request };
      const answer = await node.request(0, "envelope", body, { channel });
      expect(decodePlain(answer.body.response)).toHaveLength(60_000);
    }));

  it("are made again at once when they break, and tell of a node that is gone, though nobody asks", () =>
    inWorld(async ({ world, node }) => {
      const lost: number[] = [];
      node.onLost((nodeId) => lost.push(nodeId));
      await node.request(0, "describeCluster", {}, { channel });
      const proofs = (): number =>
        world.logLines.filter((line) => line.includes("is a node of the cluster")).length;
      expect(proofs()).toBe(1);
      world.simulation.network.reset("client", "broker");
      await world.clientRuntime.clock.sleep(100);
      expect(proofs()).toBe(2);
      expect(lost).toEqual([]);
      world.simulation.node("broker").crash();
      await world.clientRuntime.clock.sleep(100);
      expect(lost).toEqual([0]);
    }));

  it("lead to nodes of the same cluster, and to those whose address is known", () =>
    inWorld(async ({ world, node }) => {
      const other = nodeOf(world, "another");
      const asked = other.request(0, "describeCluster", {}, { channel });
      await expect(asked).rejects.toMatchObject({
        code: "BROKER_NOT_AVAILABLE",
        retriable: true,
        cause: { code: "INCONSISTENT_CLUSTER_ID" },
      });
      await other.close();
      const unknown = node.request(7, "describeCluster", {}, { channel });
      await expect(unknown).rejects.toMatchObject({ code: "BROKER_NOT_AVAILABLE" });
    }));
});

describe("the requests of commands", () => {
  it("come out as they went in, large numbers included", () => {
    const value = {
      producerId: 2 ** 45 + 1,
      offset: -1,
      list: [1, null, true, "text", { nested: new Uint8Array([1, 2]) }],
    };
    expect(decodePlain(encodeCbor({ ...value, absent: undefined }))).toEqual(value);
  });
});
