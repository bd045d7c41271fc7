// The options of a test broker, and the node configuration that follows from them.

import { developmentConfig, parseBrokerConfig } from "@millrace/broker";
import { plainConfig } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import { type NodeConfig, refuseUnknown, softwareVersion, type TopicSpec } from "@millrace/server";
import type { ConfigValue } from "millrace";
import type { LastingFaults } from "./faults.js";

/** A topic that exists from the start. */
export interface TestTopic<Setting = string> {
  readonly name: string;
  /** Default: the broker's (`num.partitions`, 1). */
  readonly partitions?: number;
  /** Topic configuration by Kafka's dotted keys. */
  readonly config?: Readonly<Record<string, Setting>>;
}

/** The options of a test broker; all are optional. */
export interface TestBrokerOptions<Setting = string> {
  /**
   * Where the log lives: `"memory"` (default), or `"temporary"`: a directory of the operating
   * system that is removed by `close()`, for tests of what only a real file system does.
   */
  readonly dataDirectory?: "memory" | "temporary";
  /**
   * Topics that exist from the start, by name or with settings. A tiered one makes a temporary
   * directory the default of `remote.storage.url`.
   */
  readonly topics?: readonly (string | TestTopic<Setting>)[];
  /** Broker configuration by Kafka's dotted keys, like `{ "num.partitions": "3" }`. */
  readonly config?: Readonly<Record<string, string>>;
  /** 0 (default): a free port. The same one is used after a restart. */
  readonly port?: number;
  /** Origins of web pages let in besides those from loopback. */
  readonly allowedOrigins?: readonly string[];
  /** Receives the broker's log lines. Default: no logging. */
  readonly logger?: Logger;
  /** The faults that are present from the start. */
  readonly faults?: LastingFaults;
  /** The time at which the clocks of the broker and its clients start. A test that fakes the date passes `new Date()`. Default: the real time. */
  readonly startAt?: Date | number | undefined;
}

const names: readonly (keyof TestBrokerOptions)[] = [
  "dataDirectory",
  "topics",
  "config",
  "port",
  "allowedOrigins",
  "logger",
  "faults",
  "startAt",
];
const topicNames: readonly (keyof TestTopic)[] = ["name", "partitions", "config"];

/** @throws MillraceError `INVALID_CONFIG`, `INVALID_CONFIG_VALUE` */
export function nodeConfig(
  options: TestBrokerOptions<ConfigValue>,
  dataDirectory: string,
): NodeConfig {
  refuseUnknown(options, names);
  if (options.topics !== undefined && !Array.isArray(options.topics)) {
    throw new MillraceError("INVALID_CONFIG_VALUE", 'topics: expected a list, like ["orders"]');
  }
  return {
    host: "127.0.0.1",
    port: options.port ?? 0,
    dataDirectory,
    nodeId: 0,
    allowedOrigins: options.allowedOrigins ?? [],
    clampReplication: true,
    broker: parseBrokerConfig({ ...developmentConfig, ...plainConfig(options.config ?? {}) }),
    topics: (options.topics ?? []).map(topicSpec),
    softwareVersion: softwareVersion(),
  };
}

function topicSpec(topic: string | TestTopic<ConfigValue>): TopicSpec {
  const given: TestTopic<ConfigValue> = typeof topic === "string" ? { name: topic } : topic;
  refuseUnknown(given, topicNames, { isItem: true });
  const { name, partitions = -1, config = {} } = given;
  const texts = Object.entries(config).map(([key, value]) => [key, String(value)]);
  return {
    name,
    partitions,
    replicationFactor: -1,
    config: plainConfig(Object.fromEntries(texts), `topic ${name}: `),
  };
}
