import { topicConfigKeys } from "@millrace/storage";
import { describe, expect, it } from "vitest";
import { type BrokerConfigKey, brokerConfigKeys, parseBrokerConfig } from "./broker-config.js";
import { topicDefaultKeys } from "./topic-default-keys.js";

describe("the broker's configuration", () => {
  it("has defaults that are in range and fit together", () => {
    for (const key of Object.values<BrokerConfigKey>(brokerConfigKeys)) {
      expect(key.default).toBeGreaterThanOrEqual(key.min);
      expect(key.default).toBeLessThanOrEqual(key.max);
      expect(key.documentation).toMatch(/\.$/);
    }
    expect(parseBrokerConfig()["num.partitions"]).toBe(1);
  });

  it("takes every example, and none is the default", () => {
    for (const [name, key] of Object.entries<BrokerConfigKey>(brokerConfigKeys)) {
      expect(Number(key.example), name).not.toBe(key.default);
      expect(parseBrokerConfig({ [name]: key.example }).entries[name]).toBe(key.example);
    }
  });

  it("maps log.* and message.max.bytes to topic keys that exist", () => {
    for (const key of Object.values(topicDefaultKeys)) {
      expect(Object.hasOwn(topicConfigKeys, key)).toBe(true);
    }
    const config = parseBrokerConfig({ "message.max.bytes": "2000", "log.retention.ms": "5" });
    expect(config.topicDefaults).toEqual({ "max.message.bytes": "2000", "retention.ms": "5" });
  });

  it.each([
    [{ "no.such.key": "1" }, "no.such.key: unknown"],
    [{ "log.blocking.byte": "0" }, "did you mean log.blocking.bytes?"],
    [{ flush: "os" }, "it is a topic's, and log.flush sets it for all topics"],
    [{ "compression.type": "producer" }, "it is a topic's: millrace topics alter NAME --set"],
    [{ "num.partitions": "0" }, "num.partitions: expected a whole number from 1 to 10000"],
    [{ "num.partitions": "1.5" }, "num.partitions: expected"],
    [{ "num.partitions": "" }, "num.partitions: expected"],
    [{ "num.partitions": "many" }, "num.partitions: expected"],
    [{ "auto.leader.rebalance.enable": "1" }, "expected false or true"],
    [{ __proto__x: "1" }, "unknown"],
    [{ constructor: "1" }, "constructor: unknown"],
    [{ "log.retention.ms": "never" }, "retention.ms"],
    [{ "num.partitions": "20", "max.partitions.per.topic": "10" }, "is larger than max.partitions"],
    [{ "max.partitions": "5" }, "max.partitions.per.topic: is larger"],
    [{ "message.max.bytes": "20000000" }, "connection.max.in.flight.bytes: must hold"],
    [{ "queued.max.request.bytes": "200000" }, "queued.max.request.bytes: is smaller"],
  ] as [Record<string, string>, string][])("refuses %j", (entries, message) => {
    expect(() => parseBrokerConfig(entries)).toThrow(message);
  });

  it("does not change or keep what it was given", () => {
    const entries = { "num.partitions": "7" };
    const config = parseBrokerConfig(entries);
    entries["num.partitions"] = "8";
    expect([config["num.partitions"], config.entries["num.partitions"]]).toEqual([7, "7"]);
    expect(Object.isFrozen(config)).toBe(true);
  });
});

it("keeps a number from plain JavaScript as text", () => {
  const { entries } = parseBrokerConfig({ "num.partitions": 3 as never });
  expect(entries).toEqual({ "num.partitions": "3" });
});
