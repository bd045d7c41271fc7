import { expect, it } from "vitest";
import { TestCluster } from "../../test-support/cluster.js";
import { alterGroupConfig } from "./share-groups.js";

function imageWith(maxMetadataVersion) {
  const { image } = TestCluster.of(2);
  for (const broker of [...image.brokers.values()]) {
    image.brokers.set(broker.nodeId, {
      ...broker,
      maxMetadataVersion: broker.nodeId === 1 ? maxMetadataVersion : 20,
    });
  }
  return image;
}

const pause = (image, keys) =>
  alterGroupConfig(image, {
    groupId: "hooks",
    changes: [],
    pausedKeys: { pause: keys, resume: [] },
    validateOnly: false,
  });

it("refuses the settings for keys while a broker would ignore them", () => {
  const refusal = {
    error: "UNSUPPORTED_VERSION",
    message: expect.stringContaining("upgrade broker 1"),
  };
  const changes = [{ key: "share.rate.limit.per.key", value: "5/1000" }];
  expect(
    alterGroupConfig(imageWith(19), { groupId: "hooks", changes, validateOnly: false }),
  ).toMatchObject(refusal);
  expect(pause(imageWith(19), ["acme"])).toMatchObject(refusal);
});

it("pauses up to 1,000 keys", () => {
  const keys = Array.from({ length: 1_001 }, (_, index) => `tenant-${index}`);
  expect(pause(imageWith(20), keys.slice(1))).toMatchObject({ ok: true });
  expect(pause(imageWith(20), keys)).toMatchObject({ error: "INVALID_CONFIG" });
});
