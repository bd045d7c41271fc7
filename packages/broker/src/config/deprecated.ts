// The deprecated camel-case fields of `BrokerConfig`, each a second name of a dotted key.

const keysByField = {
  numPartitions: "num.partitions",
  defaultReplicationFactor: "default.replication.factor",
  maxPartitionsPerTopic: "max.partitions.per.topic",
  maxPartitions: "max.partitions",
  queuedMaxRequestBytes: "queued.max.request.bytes",
  queuedMaxResponseBytes: "queued.max.response.bytes",
  maxConnections: "connections.max",
  idleTimeoutMs: "connections.max.idle.ms",
  maxInFlightRequests: "connection.max.in.flight.requests",
  maxInFlightBytes: "connection.max.in.flight.bytes",
  helloTimeoutMs: "connection.hello.timeout.ms",
  maxOutputBytes: "connection.max.output.bytes",
  outputTimeoutMs: "connection.output.timeout.ms",
  partialMessageTimeoutMs: "connection.partial.message.timeout.ms",
  fetchMaxBytes: "fetch.max.bytes",
  maxFetchSessions: "max.incremental.fetch.session.cache.slots",
  fetchSessionEvictionMs: "min.incremental.fetch.session.eviction.ms",
  retentionCheckIntervalMs: "log.retention.check.interval.ms",
  reserveBytes: "log.reserve.bytes",
  scrubBytesPerSecond: "log.scrub.bytes.per.second",
  metadataBytesBetweenSnapshots: "metadata.log.max.record.bytes.between.snapshots",
  cleanerBackoffMs: "log.cleaner.backoff.ms",
  cleanerDedupeBufferBytes: "log.cleaner.dedupe.buffer.size",
  cleanerIoMaxBytesPerSecond: "log.cleaner.io.max.bytes.per.second",
  shutdownTimeoutMs: "controlled.shutdown.timeout.ms",
} as const;

type Field = keyof typeof keysByField;
type Values = Readonly<Record<(typeof keysByField)[Field], number>>;

export interface DeprecatedBrokerFields {
  /** @deprecated Use `"num.partitions"`. */
  readonly numPartitions: number;
  /** @deprecated Use `"default.replication.factor"`. */
  readonly defaultReplicationFactor: number;
  /** @deprecated Use `"max.partitions.per.topic"`. */
  readonly maxPartitionsPerTopic: number;
  /** @deprecated Use `"max.partitions"`. */
  readonly maxPartitions: number;
  /** @deprecated Use `"queued.max.request.bytes"`. */
  readonly queuedMaxRequestBytes: number;
  /** @deprecated Use `"queued.max.response.bytes"`. */
  readonly queuedMaxResponseBytes: number;
  /** @deprecated Use `"connections.max"`. */
  readonly maxConnections: number;
  /** @deprecated Use `"connections.max.idle.ms"`. */
  readonly idleTimeoutMs: number;
  /** @deprecated Use `"connection.max.in.flight.requests"`. */
  readonly maxInFlightRequests: number;
  /** @deprecated Use `"connection.max.in.flight.bytes"`. */
  readonly maxInFlightBytes: number;
  /** @deprecated Use `"connection.hello.timeout.ms"`. */
  readonly helloTimeoutMs: number;
  /** @deprecated Use `"connection.max.output.bytes"`. */
  readonly maxOutputBytes: number;
  /** @deprecated Use `"connection.output.timeout.ms"`. */
  readonly outputTimeoutMs: number;
  /** @deprecated Use `"connection.partial.message.timeout.ms"`. */
  readonly partialMessageTimeoutMs: number;
  /** @deprecated Use `"fetch.max.bytes"`. */
  readonly fetchMaxBytes: number;
  /** @deprecated Use `"max.incremental.fetch.session.cache.slots"`. */
  readonly maxFetchSessions: number;
  /** @deprecated Use `"min.incremental.fetch.session.eviction.ms"`. */
  readonly fetchSessionEvictionMs: number;
  /** @deprecated Use `"log.retention.check.interval.ms"`. */
  readonly retentionCheckIntervalMs: number;
  /** @deprecated Use `"log.reserve.bytes"`. */
  readonly reserveBytes: number;
  /** @deprecated Use `"log.scrub.bytes.per.second"`. */
  readonly scrubBytesPerSecond: number;
  /** @deprecated Use `"metadata.log.max.record.bytes.between.snapshots"`. */
  readonly metadataBytesBetweenSnapshots: number;
  /** @deprecated Use `"log.cleaner.backoff.ms"`. */
  readonly cleanerBackoffMs: number;
  /** @deprecated Use `"log.cleaner.dedupe.buffer.size"`. */
  readonly cleanerDedupeBufferBytes: number;
  /** @deprecated Use `"log.cleaner.io.max.bytes.per.second"`. */
  readonly cleanerIoMaxBytesPerSecond: number;
  /** @deprecated Use `"controlled.shutdown.timeout.ms"`. */
  readonly shutdownTimeoutMs: number;
}

/** Holds the values as they were parsed. Spreading a configuration copies it. */
const PARSED = Symbol("parsed values");

const pairs = Object.entries(keysByField) as [Field, keyof Values][];

/** Returns the deprecated fields for these values. */
export function deprecatedFieldsOf(values: Values): DeprecatedBrokerFields {
  const fields = Object.fromEntries(pairs.map(([field, key]) => [field, values[key]]));
  return { ...(fields as Record<Field, number>), ...{ [PARSED]: fields } };
}

/**
 * Applies the deprecated fields that a program has set, as in
 * `{ ...parseBrokerConfig(), numPartitions: 3 }`. Without such a field it returns `config` itself.
 * @param defaults returns the configuration that fills the keys which `config` lacks
 */
export function applyDeprecatedFields<Config extends Values & DeprecatedBrokerFields>(
  config: Config,
  defaults: () => Config,
): Config {
  const parsed = (config as { [PARSED]?: DeprecatedBrokerFields })[PARSED];
  const changed = pairs.filter(([field, key]) => {
    const isSet =
      parsed === undefined ? config[key] === undefined : config[field] !== parsed[field];
    return isSet && config[field] !== undefined;
  });
  if (changed.length === 0) {
    return config;
  }
  const values = Object.fromEntries(changed.map(([field, key]) => [key, config[field]]));
  const applied = { ...defaults(), ...config, ...values };
  return { ...applied, ...deprecatedFieldsOf(applied) };
}
