import { expect, it } from "vitest";
import { canonicalTopicConfigValue, parseLogConfig, topicConfigProblem } from "./log-config.js";

it.each([
  ["cleanup.policy", "compact, delete", "compact,delete"],
  ["cleanup.policy", "delete,delete", "delete"],
  ["cleanup.policy", " ", ""],
  ["compression.type", " lz4", "lz4"],
  ["compression.zstd.level", "-5", "-5"],
  ["file.delete.delay.ms", "9223372036854775807", "9223372036854775807"],
  ["leader.replication.throttled.replicas", "0:1, 1:2", "0:1,1:2"],
  ["follower.replication.throttled.replicas", "*", "*"],
  ["local.retention.ms", "-2", "-2"],
  ["min.cleanable.dirty.ratio", ".5", "0.5"],
  ["min.cleanable.dirty.ratio", "1.0E-4", "0.0001"],
  ["min.cleanable.dirty.ratio", "0.10000000149011612", "0.10000000149011612"],
  ["preallocate", "FALSE", "false"],
  ["remote.storage.enable", "false", "false"],
  ["retention.bytes", "-2", "-2"],
  ["retention.ms", " +01000 ", "1000"],
  ["retention.ms", "0000000000000000000001000", "1000"],
  ["unclean.leader.election.enable", "False", "false"],
])("%s takes %j as Kafka does, and stores %j", (key, value, stored) => {
  expect(topicConfigProblem(key, value)).toBeUndefined();
  expect(canonicalTopicConfigValue(key, value)).toBe(stored);
  expect(parseLogConfig({ [key]: value })).toEqual(parseLogConfig({ [key]: stored }));
});

it.each([
  ["cleanup.policy", "compact,,delete"],
  ["cleanup.policy", "Compact"],
  ["compression.type", "brotli"],
  ["leader.replication.throttled.replicas", "0-1"],
  ["min.cleanable.dirty.ratio", "1.5"],
  ["min.cleanable.dirty.ratio", ""],
  ["remote.storage.enable", "yes"],
  ["retention.ms", "1e3"],
  ["retention.ms", "-2"],
])("%s refuses %j", (key, value) => {
  expect(topicConfigProblem(key, value)).toContain(key);
});

it("an empty cleanup.policy removes nothing", () => {
  expect(parseLogConfig({ "cleanup.policy": "", "retention.bytes": "5" })).toMatchObject({
    cleanupPolicy: "delete",
    retentionMs: -1,
    retentionBytes: -1,
  });
});
