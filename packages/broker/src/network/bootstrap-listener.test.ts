import { METADATA_TOPIC_ID } from "@millrace/controller";
import { Simulation } from "@millrace/simulation";
import { describe, expect, it } from "vitest";
import { ClusterSecret } from "../security/cluster-secret.js";
import { WireClient } from "../testing/wire-client.js";
import { BootstrapListener } from "./bootstrap-listener.js";

const SECRET = "the-secret-of-a-simulated-cluster";
const METADATA = Uint8Array.of(1, 2, 3);

/** Returns what a node gets for a fetch from a node whose broker is starting. */
function fetchFromStartingNode(topicId: string) {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const runtime = simulation.node("starting").runtime();
    const secret = new ClusterSecret(SECRET, runtime);
    const listener = new BootstrapListener({ runtime, secret, softwareVersion: "1" });
    const fetchMetadata = () => Promise.resolve({ batches: METADATA, committedOffset: 1 });
    listener.member = {
      clusterId: "c",
      nodeId: 1,
      controllerLink: { controllerId: 1, fetchMetadata },
    };
    await runtime.network.listen({
      host: "starting",
      port: 9092,
      limits: { maxFrameBytes: 65_536 },
      allowUpgrade: () => true,
      onConnection: (connection) => listener.accept(connection),
    });
    const node = await WireClient.open(
      simulation.node("other").runtime().network,
      "ws://starting:9092",
    );
    await node.proveNode(new ClusterSecret(SECRET, runtime));
    const unused = {
      currentLeaderEpoch: -1,
      lastFetchedEpoch: -1,
      flushedOffset: -1,
      logStartOffset: -1,
    };
    return await node.request("fetch", {
      replicaId: -1,
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes: 1000,
      isolationLevel: 1,
      sessionId: 0,
      sessionEpoch: -1,
      partitions: [{ topicId, partition: 0, fetchOffset: 0, maxBytes: 1000, ...unused }],
      forgotten: [],
      rack: null,
    });
  });
}

describe("a starting node", () => {
  it("serves its metadata log", async () => {
    expect([...(await fetchFromStartingNode(METADATA_TOPIC_ID)).records]).toEqual([...METADATA]);
  });

  it("refuses a fetch of any other topic", async () => {
    const { error } = await fetchFromStartingNode("946829d0-9a8b-46e7-a548-71c0842f45e5");
    expect(error).toBe("BROKER_NOT_AVAILABLE");
  });
});
