import { type ClusterMetadata, Controller } from "@millrace/controller";
import { MillraceError } from "@millrace/protocol";
import { silentLogger } from "@millrace/runtime";
import { createSimRuntime } from "@millrace/simulation";
import { LogManager } from "@millrace/storage";
import { describe, expect, it } from "vitest";
import { applyTopics, differences, parseTopicsFile } from "./topics-file.js";

const policy = {
  defaultPartitions: 1,
  defaultReplicationFactor: -1,
  clampReplication: false,
  maxPartitionsPerTopic: 100,
  maxPartitions: 100,
  topicDefaults: {},
};

const registration = (nodeId: number) => ({
  nodeId,
  incarnationId: "00000000-0000-4000-8000-000000000001",
  directoryId: `00000000-0000-4000-8000-00000000000${nodeId}`,
  url: null,
  rack: null,
  softwareVersion: "1.0.0",
});

describe("the topics file", () => {
  it("takes names with defaults, and configuration as texts, numbers and booleans", () => {
    const content = JSON.stringify([
      { name: "a" },
      {
        name: "b",
        partitions: 3,
        replication_factor: 1,
        config: { "retention.ms": 5, flush: "os", "unclean.leader.election.enable": false },
      },
    ]);
    expect(parseTopicsFile(content)).toEqual([
      { name: "a", partitions: -1, replicationFactor: -1, config: {} },
      {
        name: "b",
        partitions: 3,
        replicationFactor: 1,
        config: { "retention.ms": "5", flush: "os", "unclean.leader.election.enable": "false" },
      },
    ]);
  });

  it.each([
    ["{", "not JSON"],
    ["{}", "/: expected a list"],
    ["[1]", "/0: expected an object"],
    ['[{"name":"a"},{}]', "/1/name: expected a text"],
    ['[{"name":"a","partitions":0}]', "/0/partitions: expected a whole number"],
    ['[{"name":"a","partitions":"3"}]', "/0/partitions"],
    ['[{"name":"a","replication_factor":1.5}]', "/0/replication_factor"],
    ['[{"name":"a","replicationFactor":0}]', "/0/replicationFactor: expected a whole number"],
    ['[{"name":"a","replicationFactor":1,"replication_factor":1}]', "got both"],
    ['[{"name":"a","replicas":1}]', "/0/replicas: unknown field"],
    ['[{"name":"a","config":[]}]', "/0/config: expected an object"],
    ['[{"name":"a","config":{"x":null}}]', "/0/config/x"],
    ['[{"name":"a"},{"name":"a"}]', "/1/name: topic a stands twice"],
  ])("refuses %s", (content, message) => {
    expect(() => parseTopicsFile(content)).toThrow(message);
  });

  it("names what differs from an existing topic, and nothing that the file leaves open", () => {
    const partition = { replicas: [0] } as never;
    const topic = { partitions: [partition, partition] };
    const spec = {
      name: "a",
      partitions: 3,
      replicationFactor: -1,
      config: { "retention.ms": "5" },
    };
    expect(differences(spec, topic, new Map())).toEqual([
      "partitions is 2, not 3",
      "retention.ms is the default, not 5",
    ]);
    expect(
      differences({ ...spec, partitions: 2 }, topic, new Map([["retention.ms", "5"]])),
    ).toEqual([]);
  });

  it("creates topics that need more brokers when those have joined", async () => {
    const { simulation, runtime } = createSimRuntime();
    await simulation.run(async () => {
      const logs = await LogManager.open({ runtime, path: "/data", nodeId: 0 });
      const controller = await Controller.open({ runtime, logs, nodeId: 0, policy });
      await controller.submit("registerBroker", registration(0));
      const topic = (name: string, replicationFactor: number) => ({
        name,
        partitions: 1,
        replicationFactor,
        config: {},
      });
      const topics = [topic("one", 1), topic("two", 2), topic("three", 3)];
      const whenReady = () => Promise.resolve(undefined);
      await applyTopics(topics, {
        clock: runtime.clock,
        controller,
        logger: silentLogger,
        whenReady,
      });
      const names = () => [...controller.image.topicsByName.keys()];
      expect(names()).toEqual(["one"]);
      await controller.submit("registerBroker", registration(1));
      await simulation.sleep(100);
      expect(names()).toEqual(["one", "two"]);
      await controller.submit("registerBroker", registration(2));
      await simulation.sleep(100);
      expect(names()).toEqual(["one", "two", "three"]);
      await controller.close();
    });
  });
});

describe("the topics file of a node that is not the controller", () => {
  const spec = { name: "t", partitions: 1, replicationFactor: 1, config: {} };
  /** The controller is away for this many commands. */
  const controllerAwayFor = (count: number) => {
    let commands = 0;
    const submit = async () => {
      commands += 1;
      if (commands <= count) {
        throw new MillraceError("NOT_CONTROLLER");
      }
      return [];
    };
    const image = { topicsByName: new Map() };
    const controller = { nodeId: 1, controllerId: 0, image, submit } as unknown as ClusterMetadata;
    const options = {
      clock: { monotonicMs: () => 0, sleep: async () => undefined },
      controller,
      logger: silentLogger,
      whenReady: async () => undefined,
    };
    return { options, commandCount: () => commands };
  };

  it("waits for the controller", async () => {
    const { options, commandCount } = controllerAwayFor(2);
    await applyTopics([spec], options);
    expect(commandCount()).toBe(3);
  });

  it("asks for nothing when it names no topic", async () => {
    const { options, commandCount } = controllerAwayFor(1);
    await applyTopics([], options);
    expect(commandCount()).toBe(0);
  });
});
