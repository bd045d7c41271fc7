import { Simulation } from "@millrace/simulation";
import { LogManager } from "@millrace/storage";
import { describe, expect, it } from "vitest";
import { Controller } from "../controller.js";
import { applyRecord } from "../image/apply.js";
import { freezeImage, imageRecords } from "../image/image-records.js";
import type { MetadataRecord } from "../image/metadata-record.js";
import { firstReleaseBarrier, hasVoters, metadataVersion } from "../image/metadata-version.js";
import { aclRecord, aclText } from "../security/acls.js";
import { tokenRecord } from "../security/tokens.js";
import { TestCluster } from "../test-support/cluster.js";
import { withRequiredVersion } from "./required-version.js";

const { policy } = new TestCluster({ defaultReplicationFactor: 1 });
const registration = (nodeId: number, maxMetadataVersion = 7) => ({
  nodeId,
  incarnationId: `00000000-0000-4000-8000-00000000001${nodeId}`,
  directoryId: `00000000-0000-4000-8000-00000000002${nodeId}`,
  url: null,
  rack: null,
  softwareVersion: "1.0.0",
  maxMetadataVersion,
});

function withController(body: (controller: Controller) => Promise<void>): Promise<void> {
  const simulation = new Simulation({ seed: 1 });
  return simulation.run(async () => {
    const runtime = simulation.node("n").runtime();
    const logs = await LogManager.open({ runtime, path: "/data", nodeId: 0 });
    const controller = await Controller.open({ runtime, logs, nodeId: 0, policy });
    await controller.submit("registerBroker", registration(0));
    await body(controller);
  });
}

const create = (controller: Controller, topic: object) =>
  controller.submit("createTopics", {
    topics: [{ name: "t", partitions: 1, replicationFactor: 1, config: {}, ...topic }],
    validateOnly: false,
  });

const userRecord: MetadataRecord = {
  kind: "config",
  body: { resourceType: "cluster", resourceName: "security", key: "user:alice", value: "v" },
};

describe("metadata.version rises with data that an older release would misread", () => {
  it.each([
    [1, { config: { "retention.ms": " 1000", "cleanup.policy": "compact, delete" } }],
    [2, { name: "__consumer_offsets", isInternal: true }],
    [4, { config: { "compression.type": "lz4" } }],
    [4, { config: { "segment.jitter.ms": "0" } }],
    [4, { config: { "cleanup.policy": "" } }],
    [1, { name: "_schemas" }],
    [5, { name: "__millrace_schemas", isInternal: true }],
    [7, { name: "__millrace_scheduled", isInternal: true }],
  ])("to %i for the topic %j", (version, topic) =>
    withController(async (controller) => {
      expect(await create(controller, topic)).toMatchObject([{ error: "NONE" }]);
      expect(metadataVersion(controller.image)).toBe(version);
      expect(hasVoters(controller.image)).toBe(false);
    }),
  );

  it("in front of the first user, token, ACL or quota", () => {
    expect(withRequiredVersion(TestCluster.of(1).image, [userRecord])).toMatchObject([
      { kind: "featureLevel", body: { level: 2 } },
      firstReleaseBarrier,
      userRecord,
    ]);
  });

  it.each([
    ["acls", "subject", 5],
    ["acls", "topic", 2],
    ["token", "subject", 5],
    ["token", "topic", 2],
  ])("for %s with a right on a %s, to %i", (holder, resourceType, level) => {
    const right = { operation: "read", resourceType, patternType: "literal", name: "a" };
    const verifier = { salt: "", iterations: 4096, storedKey: "", serverKey: "" };
    const times = { createdAtMs: 0, expiresAtMs: 1 };
    const rights = [{ ...right, keyPrefix: null }];
    const record =
      holder === "acls"
        ? aclRecord("alice", "k", aclText({ ...right, effect: "allow" }))
        : tokenRecord("t", { tokenId: "t", owner: "alice", verifier, rights, ...times });
    expect(withRequiredVersion(TestCluster.of(1).image, [record])[0].body.level).toBe(level);
  });

  it("for a token that reads keys, to 16", () => {
    const topic = { resourceType: "topic", patternType: "literal", name: "a" };
    const rights = [{ ...topic, operation: "readKeys", keyPrefix: "u/" }];
    const verifier = { salt: "", iterations: 4096, storedKey: "", serverKey: "" };
    const times = { createdAtMs: 0, expiresAtMs: 1 };
    const record = tokenRecord("t", { tokenId: "t", owner: "alice", verifier, rights, ...times });
    expect(withRequiredVersion(TestCluster.of(1).image, [record])[0].body.level).toBe(16);
  });

  it("at the next start, when an earlier release stored such data", () => {
    const cluster = TestCluster.of(1);
    applyRecord(cluster.image, userRecord);
    cluster.register(0);
    expect(metadataVersion(cluster.image)).toBe(2);
    expect(cluster.records).toContainEqual(firstReleaseBarrier);
    expect([...imageRecords(freezeImage(cluster.image))]).toContainEqual(firstReleaseBarrier);
  });

  it("only when every broker knows the version", () => {
    const { image } = TestCluster.of(2);
    const body = {
      ...userRecord.body,
      resourceType: "topic",
      key: "preallocate",
      value: "true",
    } as const;
    expect(withRequiredVersion(image, [{ kind: "config", body }])).toMatchObject({
      error: "POLICY_VIOLATION",
    });
  });

  it.each([2, 4])("and a single broker at %i gets voters when a second one joins", (level) => {
    const cluster = new TestCluster();
    cluster.run("registerBroker", registration(0));
    applyRecord(cluster.image, { kind: "featureLevel", body: { name: "metadata.version", level } });
    cluster.run("registerBroker", registration(1));
    expect(hasVoters(cluster.image)).toBe(true);
    expect(metadataVersion(cluster.image)).toBe(Math.max(3, level));
  });
});

it("topic names with two underscores stay allowed, except the prefix of internal topics", () =>
  withController(async (controller) => {
    expect(await create(controller, { name: "__debezium-heartbeat.db" })).toMatchObject([
      { error: "NONE" },
    ]);
    expect(await create(controller, { name: "__millrace_x" })).toMatchObject([
      { error: "INVALID_TOPIC_EXCEPTION" },
    ]);
  }));
