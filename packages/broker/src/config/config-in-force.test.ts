import { emptyImage } from "@millrace/controller";
import { groupsConfigDefaults } from "@millrace/groups";
import { transactionsConfigDefaults } from "@millrace/transactions";
import { expect, it } from "vitest";
import { parseBrokerConfig } from "./broker-config.js";
import { configInForce, startUpValues } from "./config-in-force.js";

it("the catalogue has the coordinators' own defaults", () => {
  const { groups, transactions } = parseBrokerConfig();
  expect([groups, transactions]).toEqual([groupsConfigDefaults, transactionsConfigDefaults]);
});

it("a broker reports its cluster keys, and the store without the way to reach it", () => {
  const config = parseBrokerConfig({
    "log.retention.ms": "-1",
    "num.partitions": "1",
    "connections.max": "5",
    "remote.storage.url": "s3://bucket/prod/?region=eu",
  });
  expect(startUpValues(config)).toEqual({
    "log.retention.ms": "-1",
    "num.partitions": "1",
    "remote.storage.url": "s3://bucket/prod",
  });
});

it("a coordinator's configuration follows a later setting", () => {
  const image = emptyImage();
  const { groups } = configInForce(parseBrokerConfig(), { image, nodeId: 0 });
  image.configs.set("cluster:settings", new Map([["offsets.retention.minutes", "2"]]));
  expect(groups.offsetsRetentionMs).toBe(120_000);
});
