import { describe, expect, it } from "vitest";
import { clusterSetting } from "../../image/cluster-settings.js";
import { minInsyncReplicas, storedSettings } from "../../image/metadata-image.js";
import { TestCluster } from "../../test-support/cluster.js";

const operationsOf = (values: Record<string, string | null>) =>
  Object.entries(values).map(
    ([key, value]) => ({ operation: value === null ? "delete" : "set", key, value }) as const,
  );

function alter(cluster: TestCluster, values: Record<string, string | null>, name = "") {
  const type = name === "" ? "cluster" : "broker";
  const resources = [{ type, name, operations: operationsOf(values) }] as const;
  return cluster.run("alterConfigs", { resources, validateOnly: false })[0]?.error;
}

describe("cluster settings", () => {
  it("yield to a broker's own, which go with the broker", () => {
    const cluster = TestCluster.of(2);
    const levels = () => [0, 1].map((id) => clusterSetting(cluster.image, "log.level", id));
    alter(cluster, { "log.level": "debug" }, "1");
    expect(levels()).toEqual(["info", "debug"]);
    alter(cluster, { "log.level": " warn " });
    expect(levels()).toEqual(["warn", "debug"]);
    cluster.fence(1);
    cluster.run("unregisterBroker", { nodeId: 1 });
    expect(levels()).toEqual(["warn", "warn"]);
  });

  it.each([
    [{ "connections.max": "5" }, ""],
    [{ "retention.ms": "5" }, ""],
    [{ "log.retention.ms": "soon" }, ""],
    [{ "log.retention.ms": "5" }, "0"],
    [{ "log.cleanup.policy": "shred" }, ""],
    [{ "replica.move.bytes.per.second": "0" }, ""],
    [{ "num.partitions": "1001" }, ""],
    [{ "default.replication.factor": "2" }, ""],
    [{ "log.cleanup.policy": "compact" }, ""],
    [{ "log.retention.ms": "999" }, ""],
  ])("refuse all of %j for '%s', beside a tiered topic", (values, name) => {
    const cluster = TestCluster.of(1, { hasRemoteStorage: true });
    cluster.create("t", {
      config: { "remote.storage.enable": "true", "local.retention.ms": "1000" },
    });
    const { length } = cluster.records;
    expect(alter(cluster, { "log.level": "warn", ...values }, name)).toBe("INVALID_CONFIG");
    expect(cluster.records).toHaveLength(length);
  });

  it("are checked against a topic's change in the same request", () => {
    const cluster = TestCluster.of(1);
    cluster.create("t");
    const resources = [
      { type: "topic", name: "t", operations: operationsOf({ "max.compaction.lag.ms": "5" }) },
      {
        type: "cluster",
        name: "",
        operations: operationsOf({ "log.cleaner.min.compaction.lag.ms": "9" }),
      },
    ] as const;
    const results = cluster.run("alterConfigs", { resources, validateOnly: false });
    expect(results.map(({ error }) => error)).toEqual(["NONE", "INVALID_CONFIG"]);
    expect(storedSettings(cluster.image).size).toBe(0);
  });

  it("shape new topics", () => {
    const cluster = TestCluster.of(3);
    alter(cluster, { "num.partitions": "4", "default.replication.factor": "2" });
    cluster.create("t", { partitions: -1 });
    expect(cluster.partition("t", 3).replicas).toHaveLength(2);
  });

  it("end a replica's eligibility when min.insync.replicas returns to the usual 2", () => {
    const cluster = TestCluster.of(3);
    alter(cluster, { "min.insync.replicas": "3" });
    cluster.create("t");
    cluster.fence(2);
    expect(cluster.partition("t").eligibleLeaderReplicas).toEqual([2]);
    alter(cluster, { "min.insync.replicas": null });
    expect(minInsyncReplicas(cluster.image, cluster.partition("t"))).toBe(2);
    expect(cluster.partition("t").eligibleLeaderReplicas).toEqual([]);
  });
});
