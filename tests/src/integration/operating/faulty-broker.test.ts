// A broker stays able to report a disk that hangs, and stops when it cannot go on.

import { parseBrokerConfig } from "@millrace/broker";
import { MillraceError } from "@millrace/protocol";
import { serverExitCodeOf, startNode } from "@millrace/server";
import { Simulation } from "@millrace/simulation";
import { expect, it } from "vitest";
import { wrapFiles } from "../../harnesses/sim/seam-wrappers.js";
import { Site } from "../../harnesses/sim/site.js";

it.each([
  { nodes: 1, broker: {}, blocks: true },
  { nodes: 3, broker: {}, blocks: false },
  { nodes: 3, broker: { "log.blocking.bytes": "4096" }, blocks: true },
])("syncs in the event loop with $nodes brokers and $broker: $blocks", async (row) => {
  const simulation = new Simulation({ seed: 1 });
  let blockingCount = 0;
  const changeRuntime = (runtime) => ({
    ...runtime,
    fileSystem: wrapFiles(runtime.fileSystem, () => ({
      sync: async (options) => {
        blockingCount += options?.mayBlock === true ? 1 : 0;
      },
    })),
  });
  await simulation.run(async () => {
    const site = await Site.start(simulation, "eu", { ...row, planted: { changeRuntime } });
    await site.admin.createTopic("orders");
    blockingCount = 0;
    await site.write("orders", new Array(30).fill("order"));
  });
  expect(blockingCount > 0).toBe(row.blocks);
});

it("stops with the code of its error when it cannot apply the metadata", async () => {
  const simulation = new Simulation({ seed: 1 });
  await simulation.run(async () => {
    const config = {
      host: "broker",
      port: 9092,
      dataDirectory: "/data",
      nodeId: 0,
      broker: parseBrokerConfig(),
      softwareVersion: "1.0.0",
    };
    const parts = [];
    const changeBroker = (given) => {
      parts.push(given);
      return given;
    };
    const runtime = simulation.node("broker").runtime();
    const node = await startNode({ runtime, config, changeBroker });
    const [{ controller }] = parts;
    controller.image.topicsById.set = () => {
      throw new MillraceError("UNSUPPORTED_VERSION");
    };
    const topics = [{ name: "t", partitions: 1, replicationFactor: 1, config: {} }];
    void controller.submit("createTopics", { topics, validateOnly: false }).catch(() => undefined);
    expect(serverExitCodeOf(await node.failed)).toBe(73);
    expect(node.health().status).toBe("failed");
  });
});
