// The topics file (`--topics topics.json`): topics that shall exist when the broker has started.
// Reading it is pure; applying it creates what is missing and leaves what exists as it is.

import { plainConfig } from "@millrace/client-core";
import type { ClusterMetadata, CreatedTopic, TopicImage } from "@millrace/controller";
import { type StartUpValues, topicConfig, valuesInForce } from "@millrace/controller";
import { isMillraceError, MillraceError, reasonOf } from "@millrace/protocol";
import type { Clock, Logger, ServerRuntime, Work } from "@millrace/runtime";
import { retry, stallReport } from "@millrace/runtime";
import { parseJsonText, type Warn } from "../internal/json-text.js";
import { awaitedValues, awaitsLimit, withAwaitedValues } from "./awaited-values.js";

export interface TopicSpec {
  readonly name: string;
  /** -1: the broker's default. */
  readonly partitions: number;
  /** -1: the broker's default. */
  readonly replicationFactor: number;
  readonly config: Readonly<Record<string, string>>;
}

const knownKeys: ReadonlySet<string> = new Set([
  "name",
  "partitions",
  "replicationFactor",
  "replication_factor",
  "config",
]);

function invalid(path: string, problem: string): MillraceError {
  return new MillraceError("INVALID_CONFIG_VALUE", `topics file: ${path}: ${problem}`);
}

/**
 * Parses the file's content: `[{ "name", "partitions"?, "replicationFactor"?, "config"? }]`.
 * @throws MillraceError `INVALID_CONFIG_VALUE` with the path of what is wrong, like
 *   `/2/partitions`.
 */
export function parseTopicsFile(content: string, warn?: Warn): TopicSpec[] {
  let json: unknown;
  try {
    json = parseJsonText(content, (warning) => warn?.(`topics file: ${warning}`));
  } catch (error) {
    throw new MillraceError("INVALID_CONFIG_VALUE", `topics file: ${reasonOf(error)}`);
  }
  return parseTopicSpecs(json);
}

/** @throws MillraceError `INVALID_CONFIG_VALUE` */
export function parseTopicSpecs(json: unknown): TopicSpec[] {
  if (!Array.isArray(json)) {
    throw invalid("/", "expected a list of topics");
  }
  const names = new Set<string>();
  return json.map((item: unknown, index) => {
    const spec = parseSpec(item, `/${index}`);
    if (names.has(spec.name)) {
      throw invalid(`/${index}/name`, `topic ${spec.name} stands twice`);
    }
    names.add(spec.name);
    return spec;
  });
}

function parseSpec(item: unknown, path: string): TopicSpec {
  if (typeof item !== "object" || item === null || Array.isArray(item)) {
    throw invalid(path, 'expected an object with "name"');
  }
  const fields = item as Record<string, unknown>;
  for (const key of Object.keys(fields)) {
    if (!knownKeys.has(key)) {
      throw invalid(`${path}/${key}`, `unknown field; known are ${[...knownKeys].join(", ")}`);
    }
  }
  const name = fields["name"];
  if (typeof name !== "string") {
    throw invalid(`${path}/name`, "expected a text");
  }
  if ("replicationFactor" in fields && "replication_factor" in fields) {
    throw invalid(path, "expected replicationFactor or replication_factor, got both");
  }
  const factor = "replication_factor" in fields ? "replication_factor" : "replicationFactor";
  return {
    name,
    partitions: parseCount(fields["partitions"], `${path}/partitions`),
    replicationFactor: parseCount(fields[factor], `${path}/${factor}`),
    config: parseConfig(fields["config"], `${path}/config`),
  };
}

const COUNT_MAX = 1_000_000;

function parseCount(value: unknown, path: string): number {
  if (value === undefined) {
    return -1;
  }
  if (typeof value !== "number" || !Number.isInteger(value) || value < 1 || value > COUNT_MAX) {
    throw invalid(
      path,
      `expected a whole number from 1 to ${COUNT_MAX}, got ${JSON.stringify(value)}`,
    );
  }
  return value;
}

/**
 * Values may be written as JSON numbers and booleans; they are kept as text. `7d` becomes a number.
 */
function parseConfig(value: unknown, path: string): Record<string, string> {
  if (value === undefined) {
    return {};
  }
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw invalid(path, "expected an object");
  }
  const texts = Object.fromEntries(
    Object.entries(value).map(([key, entry]: [string, unknown]) => {
      if (!["string", "number", "boolean"].includes(typeof entry)) {
        throw invalid(`${path}/${key}`, "expected a text, a number, true or false");
      }
      return [key, String(entry)];
    }),
  );
  return plainConfig(texts, `topics file: ${path}/`);
}

export interface ApplyTopicsOptions {
  readonly clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly controller: ClusterMetadata;
  readonly logger: Logger;
  /** @internal Shows topics that wait for more brokers in the node's health. */
  readonly stalls?: ServerRuntime["stalls"];
  /** @internal The node's start-up values, which shape its topics before they are in force. */
  readonly startUpValues?: StartUpValues | undefined;
  /** Waits for a new topic's logs. */
  readonly whenReady: (topicId: string) => Promise<string | undefined>;
}

/**
 * Creates the topics that are missing, in one change. Existing ones stay as they are; what differs
 * is logged. A topic that needs more brokers than there are is created when they have joined,
 * and one that needs this node's higher limit when that is in force.
 * @throws MillraceError `INVALID_CONFIG` naming each topic that is refused and why; the others are
 *   created.
 */
export async function applyTopics(
  specs: readonly TopicSpec[],
  options: ApplyTopicsOptions,
): Promise<void> {
  const { controller, logger } = options;
  const missing: TopicSpec[] = [];
  for (const spec of specs) {
    const topic = controller.image.topicsByName.get(spec.name);
    if (topic === undefined) {
      missing.push(spec);
    } else {
      for (const difference of differences(spec, topic, topicConfig(controller.image, spec.name))) {
        logger.warn(
          { topic: spec.name, difference },
          "an existing topic differs; it is left as it is",
        );
      }
    }
  }
  if (missing.length === 0) {
    return;
  }
  const awaited = awaitedValues(controller, options.startUpValues);
  const refused = await whenReachable(options, () => createTopics(missing, options));
  const waiting = refused.filter((topic) => needsBrokers(topic) || awaitsLimit(topic, awaited));
  if (waiting.length > 0) {
    for (const { name, message } of waiting) {
      logger.warn({ topic: name, reason: message }, "a topic waits for other brokers");
      options.stalls?.blocked(creationOf(name), message);
    }
    const names = new Set(waiting.map(({ name }) => name));
    createLater(
      missing.filter(({ name }) => names.has(name)),
      options,
    );
  }
  const hopeless = refused.filter((topic) => !waiting.includes(topic));
  if (hopeless.length > 0) {
    const reasons = hopeless.map(({ name, message }) => `${name}: ${message ?? "refused"}`);
    throw new MillraceError("INVALID_CONFIG", `topics file: ${reasons.join("; ")}`);
  }
}

/**
 * Without a controller at the moment the node waits for one. A topic that was created before a
 * response was lost already exists.
 */
function whenReachable<T>(
  { clock, controller, stalls }: ApplyTopicsOptions,
  work: () => Promise<T>,
): Promise<T> {
  const isRetriable = (error: unknown): boolean =>
    isMillraceError(error) &&
    error.refreshMetadata &&
    controller.controllerId !== controller.nodeId;
  return retry({ clock, isRetriable, report: stallReport(stalls, creationOf("")) }, work);
}

const creationOf = (subject: string): Work => ({
  operation: "creating topics of the topics file",
  subject,
});

const needsBrokers = ({ error }: CreatedTopic): boolean => error === "INVALID_REPLICATION_FACTOR";

/**
 * Returns those that are refused. All nodes of a cluster may have the same file, so a topic may be
 * there by now.
 */
async function createTopics(
  specs: readonly TopicSpec[],
  { controller, startUpValues, whenReady }: ApplyTopicsOptions,
): Promise<readonly CreatedTopic[]> {
  const awaited = awaitedValues(controller, startUpValues);
  const topics = specs.map((spec) => withAwaitedValues(spec, awaited));
  const created = await controller.submit("createTopics", { topics, validateOnly: false });
  for (const { topicId, name } of created) {
    const problem = topicId === null ? undefined : await whenReady(topicId);
    if (problem !== undefined) {
      throw new MillraceError("KAFKA_STORAGE_ERROR", `topic ${name}: ${problem}`);
    }
  }
  return created.filter(({ error }) => error !== "NONE" && error !== "TOPIC_ALREADY_EXISTS");
}

/** Tries again whenever the brokers, their values or the topics change, until all are there. */
function createLater(topics: readonly TopicSpec[], options: ApplyTopicsOptions): void {
  let left = topics;
  let isDue = true;
  let isBusy = false;
  const attempt = async (): Promise<void> => {
    isBusy = true;
    while (isDue && left.length > 0) {
      isDue = false;
      const refused = await createTopics(left, options);
      const names = new Set(refused.map(({ name }) => name));
      for (const { name } of left.filter((topic) => !names.has(topic.name))) {
        options.stalls?.resolved(creationOf(name));
      }
      for (const { name, message } of refused) {
        options.stalls?.blocked(creationOf(name), message);
      }
      left = left.filter(({ name }) => names.has(name));
    }
    isBusy = false;
    if (left.length === 0) {
      unsubscribe();
    }
  };
  const start = (): void => {
    attempt().catch((error: unknown) => {
      isBusy = false;
      isDue = true;
      options.logger.warn({ error }, "topics of the topics file cannot be created yet");
    });
  };
  const unsubscribe = options.controller.subscribe((records) => {
    isDue ||= records.some(
      (record) =>
        record.kind === "registerBroker" || record.kind === "topic" || valuesInForce.owns(record),
    );
    if (isDue && !isBusy) {
      start();
    }
  });
  start();
}

/** Describes how the topic differs from the file. */
export function differences(
  spec: TopicSpec,
  topic: Pick<TopicImage, "partitions">,
  config: ReadonlyMap<string, string>,
): string[] {
  const found: string[] = [];
  const compare = (what: string, wanted: string | number, actual: string | number): void => {
    if (wanted !== -1 && wanted !== actual) {
      found.push(`${what} is ${actual}, not ${wanted}`);
    }
  };
  compare("partitions", spec.partitions, topic.partitions.length);
  const factor = topic.partitions[0]?.replicas.length ?? 0;
  compare("replication_factor", spec.replicationFactor, factor);
  for (const [key, value] of Object.entries(spec.config)) {
    compare(key, value, config.get(key) ?? "the default");
  }
  return found;
}
