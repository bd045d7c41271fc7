import { expect, it } from "vitest";
import { TestCluster } from "../../test-support/cluster.js";
import { alterGroupConfig } from "./share-groups.js";

const pause = (image, keys) =>
  alterGroupConfig(image, {
    groupId: "hooks",
    changes: [],
    pausedKeys: { pause: keys, resume: [] },
    validateOnly: false,
  });

it("pauses up to 1,000 keys", () => {
  const keys = Array.from({ length: 1_001 }, (_, index) => `tenant-${index}`);
  expect(pause(TestCluster.of(2).image, keys.slice(1))).toMatchObject({ ok: true });
  expect(pause(TestCluster.of(2).image, keys)).toMatchObject({ error: "INVALID_CONFIG" });
});
