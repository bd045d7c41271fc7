// Tombstones and transaction markers in a partition whose replicas clean at different times.

import {
  batchHeaders,
  MillraceError,
  ProtocolError,
  RecordBatchBuilder,
  readBatch,
} from "@millrace/protocol";
import { expect, it, onTestFinished, vi } from "vitest";
import { createTopic, produce } from "../testing/simulated-broker.js";
import { SimulatedCluster } from "../testing/simulated-cluster.js";
import { ReplicaCleaning } from "./replica-cleaning.js";

const RETENTION_MS = 20_000;
const ALL = [0, 1, 2];

async function sceneOf(cluster: SimulatedCluster) {
  const { controller, simulation } = cluster;
  const { compute } = simulation.node("client").runtime();
  const config = {
    "cleanup.policy": "compact",
    "delete.retention.ms": String(RETENTION_MS),
    "min.cleanable.dirty.ratio": "1",
    "min.insync.replicas": "1",
  };
  const topicId = await createTopic(await cluster.client(0), "t", { replicationFactor: 3, config });
  const state = () => controller.image.topicsById.get(topicId).partitions[0];
  const logsOf = (nodeId: number) => cluster.nodes.get(nodeId).logs;
  const logOf = (nodeId: number) => logsOf(nodeId).getLog("t", 0);
  return {
    state,
    logOf,
    passes: () => ALL.map((nodeId) => logsOf(nodeId).cleaner.totals.passes),
    async send(key: string, value: string | null) {
      const builder = new RecordBatchBuilder();
      const bytes = (text: string) => new TextEncoder().encode(text);
      const timestamp = Math.floor(simulation.node("client").runtime().clock.nowMs());
      builder.append({ key: bytes(key), value: value === null ? null : bytes(value), timestamp });
      await produce(await cluster.client(state().leader), topicId, builder.build({ compute }));
    },
    /** Makes these replicas clean everything, by their own decision. */
    async clean(...nodeIds: number[]) {
      const usual = logOf(nodeIds[0]).config;
      for (const nodeId of nodeIds) {
        logOf(nodeId).updateConfig({ ...usual, maxCompactionLagMs: 1 });
      }
      await simulation.sleep(2_000);
      for (const nodeId of nodeIds) {
        logOf(nodeId).updateConfig(usual);
      }
    },
    async move(replicas: number[]) {
      const partitions = [{ partition: 0, replicas }];
      await controller.submit("alterPartitionReassignments", {
        topics: [{ name: "t", replicationFactor: -1, partitions }],
      });
      await simulation.sleep(3_000);
    },
    async stored(nodeId: number) {
      const log = logOf(nodeId);
      const found: string[] = [];
      for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
        const slice = await log.read({ offset, maxBytes: 2 ** 20, minOneBatch: true });
        const bytes = new Uint8Array(Buffer.concat(slice.chunks));
        for (const { position } of batchHeaders(bytes)) {
          const batch = await readBatch(bytes, position, { compute });
          for (const { key, value } of batch) {
            found.push(`${Buffer.from(key)}=${value && Buffer.from(value)}`);
          }
        }
        offset = slice.nextOffset;
      }
      return found;
    },
  };
}

function simulate(test: (scene, cluster: SimulatedCluster) => Promise<void>) {
  return SimulatedCluster.run(
    async (cluster) => {
      const scene = await sceneOf(cluster);
      await scene.move(ALL);
      await scene.send("ada", "secret");
      await scene.send("bob", "x");
      await test(scene, cluster);
    },
    { "log.cleaner.backoff.ms": "1000" },
  );
}

it("keeps a tombstone for its retention after the last replica has removed the value", () =>
  simulate(async ({ clean, passes, send, stored }, { simulation }) => {
    await send("ada", null);
    await clean(1);
    expect(await stored(0)).toContain("ada=secret");
    await simulation.sleep(RETENTION_MS + 4_000);
    for (const nodeId of ALL) {
      expect(await stored(nodeId)).toEqual(["bob=x", "ada=null"]);
    }
    await simulation.sleep(RETENTION_MS - 8_000);
    expect(await stored(1)).toContain("ada=null");
    await simulation.sleep(RETENTION_MS);
    for (const nodeId of ALL) {
      expect(await stored(nodeId)).toEqual(["bob=x"]);
    }
    expect(passes()).toEqual([2, 2, 2]);
  }));

it("removes a tombstone in time although its broker restarts more often than the retention", () =>
  simulate(async ({ clean, send, stored }, cluster) => {
    await send("ada", null);
    await clean(...ALL);
    for (let count = 0; count < 3; count++) {
      await cluster.simulation.sleep(RETENTION_MS / 3);
      await cluster.kill(2);
      await cluster.start(2);
    }
    await cluster.simulation.sleep(6_000);
    expect(await stored(2)).toEqual(["bob=x"]);
  }));

it("does not keep replicas busy while tombstones trickle in", () =>
  simulate(async ({ clean, passes, send }, { simulation }) => {
    await send("ada", null);
    await clean(1);
    for (let second = 0; second < (5 * RETENTION_MS) / 1_000; second++) {
      await send(`key-${second}`, null);
      await simulation.sleep(1_000);
    }
    expect(Math.max(...passes())).toBeLessThanOrEqual(2 * 5);
  }));

it("copies a log again that was taken from its broker and given back while it was down", () =>
  simulate(async ({ clean, move, send, state, stored }, cluster) => {
    await cluster.kill(2);
    await move([0, 1]);
    await send("ada", null);
    await clean(0, 1);
    await cluster.simulation.sleep(RETENTION_MS + 4_000);
    expect(await stored(0)).toEqual(["bob=x"]);
    await move(ALL);
    await cluster.start(2);
    await cluster.simulation.sleep(15_000);
    expect(state()).toMatchObject({ isr: ALL, replicasWithLog: expect.arrayContaining([2]) });
    expect(await stored(2)).toEqual(["bob=x"]);
  }));

/** Broker 2 can confirm no log. After `cutOff` it learns nothing until a command gets through. */
function unconfirmed(cluster: SimulatedCluster) {
  const link = { isOpen: false, missed: undefined };
  cluster.views.set(2, (usual) => ({
    ...usual,
    subscribe: (listener) =>
      usual.subscribe((...change) =>
        link.missed ? link.missed.push(() => listener(...change)) : listener(...change),
      ),
    async submit(name, request) {
      if (!link.isOpen && (link.missed || name === "confirmLogs")) {
        throw new MillraceError("NOT_CONTROLLER");
      }
      const response = await usual.submit(name, request);
      if (name !== "brokerHeartbeat") {
        const missed = link.missed ?? [];
        link.missed = undefined;
        missed.forEach((tell) => void tell());
      }
      return response;
    },
  }));
  return link;
}

it("copies a new log again that was given back while its broker was cut off", () =>
  simulate(async ({ clean, move, send, state, stored }, cluster) => {
    const { controller, simulation } = cluster;
    await move([0, 1]);
    await cluster.kill(2);
    const link = unconfirmed(cluster);
    await cluster.start(2);
    const submit = controller.submit.bind(controller);
    const withoutJoins = vi
      .spyOn(controller, "submit")
      .mockImplementation((name, request) =>
        name === "alterPartition"
          ? Promise.reject(new MillraceError("NOT_CONTROLLER"))
          : submit(name, request),
      );
    await move(ALL);
    expect(await stored(2)).toContain("ada=secret");
    link.missed = [];
    await move([0, 1]);
    // This answers the fetch that the leader still holds.
    await send("bob", "x");
    await simulation.sleep(1_000);
    await send("ada", null);
    await clean(0, 1);
    await simulation.sleep(RETENTION_MS + 4_000);
    expect(await stored(0)).toEqual(["bob=x"]);
    await move(ALL);
    withoutJoins.mockRestore();
    link.isOpen = true;
    await simulation.sleep(20_000);
    expect(state()).toMatchObject({ isr: ALL, replicasWithLog: expect.arrayContaining([2]) });
    expect(await stored(2)).toEqual(["bob=x"]);
  }));

it("keeps tombstones while the other replicas do not answer", () =>
  simulate(async ({ clean, send, stored }, { simulation }) => {
    const spy = vi.spyOn(ReplicaCleaning.prototype, "describe").mockImplementation(() => {
      throw new ProtocolError("REQUEST_TIMED_OUT", "no answer");
    });
    onTestFinished(() => spy.mockRestore());
    await send("ada", null);
    await clean(...ALL);
    await simulation.sleep(4 * RETENTION_MS);
    expect(await stored(0)).toEqual(["bob=x", "ada=null"]);
    spy.mockRestore();
    await simulation.sleep(3 * RETENTION_MS);
    expect(await stored(0)).toEqual(["bob=x"]);
  }));
