import { expect, it } from "vitest";
import {
  METADATA_VERSION_FEATURE,
  metadataVersion,
  olderBrokers,
} from "../image/metadata-version.js";
import { TestCluster } from "../test-support/cluster.js";

/** Returns a stopped cluster of a release that knows this version. */
function clusterAt(brokers, version) {
  const cluster = TestCluster.of(brokers);
  const { image } = cluster;
  image.features.set(METADATA_VERSION_FEATURE, version);
  image.voters = [];
  for (const broker of [...image.brokers.values()]) {
    image.brokers.set(broker.nodeId, { ...broker, maxMetadataVersion: version });
  }
  return cluster;
}

const today = { state: { maxMetadataVersion: 21 } };

it("raises a single broker's version, and gives it no voters", () => {
  const cluster = clusterAt(1, 1);
  cluster.register(0, today);
  expect(metadataVersion(cluster.image)).toBe(20);
  expect(cluster.image.voters).toEqual([]);
});

it("migrates a cluster whose other brokers never return, and refuses their release", () => {
  const cluster = clusterAt(3, 2);
  cluster.register(0, today);
  expect(metadataVersion(cluster.image)).toBe(20);
  expect(cluster.image.voters).toMatchObject([{ nodeId: 0 }]);
  expect(() => cluster.register(1, { state: { maxMetadataVersion: 19 } })).toThrow(
    "UNSUPPORTED_VERSION",
  );
});

it("migrates nothing for a broker of an older release", () => {
  const cluster = clusterAt(3, 2);
  expect(() => cluster.register(1, { state: { maxMetadataVersion: 19 } })).toThrow(
    "UNSUPPORTED_VERSION",
  );
  expect(metadataVersion(cluster.image)).toBe(2);
});

it("lets the previous release return until the operator upgrades the cluster", () => {
  const cluster = TestCluster.of(2);
  const upgrade = () => cluster.run("upgradeMetadata", { validateOnly: false });
  cluster.register(0, today);
  expect(upgrade()).toEqual({ from: 20, to: 20, olderBrokers: [1] });
  cluster.register(1, today);
  expect(olderBrokers(cluster.image)).toEqual([]);
  expect(metadataVersion(cluster.image)).toBe(20);
  expect(upgrade()).toMatchObject({ to: 21 });
  expect(() => cluster.register(1)).toThrow("UNSUPPORTED_VERSION");
});

it("upgrades a single broker when the operator asks for it", () => {
  const cluster = TestCluster.of(1);
  cluster.register(0, today);
  expect(metadataVersion(cluster.image)).toBe(20);
  cluster.run("upgradeMetadata", { validateOnly: false });
  expect(metadataVersion(cluster.image)).toBe(21);
});
