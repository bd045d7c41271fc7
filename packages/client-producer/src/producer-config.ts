// Options of a producer: what they mean, their defaults, and the check that refuses bad ones with
// words that say what would be right.

import {
  type ClusterClientOptions,
  type ConfigOf,
  type Duration,
  duration,
  integerFrom,
  isIdleTimeout,
  mismatch,
  numberFrom,
  type OptionHints,
  type OptionTable,
  oneOf,
  optional,
  readOptionsAndClient,
  refusal,
  rule,
  trueOrFalse,
  withDefault,
} from "@millrace/client-core";
import { IN_FLIGHT_BATCHES_MAX, MillraceError } from "@millrace/protocol";
import type { CompressionCodec } from "@millrace/runtime";
import type { ClusterPort } from "./cluster-port.js";
import type { PartitionerOption } from "./intake/partitioner.js";

/** Options of a producer. The defaults never lose, duplicate or reorder a record. */
export interface ProducerOptions {
  /**
   * Time in milliseconds that a batch waits for more records while another request to the same
   * broker is in flight. Without such a request a record leaves immediately. Default 5.
   */
  readonly lingerMs?: Duration | undefined;
  /**
   * A batch of this size, in bytes before compression, leaves without lingering. Default: a sixteenth
   * of `bufferBytes`, between 64 and 256 KiB, and at most `maxRequestBytes`.
   */
  readonly batchBytes?: number | undefined;
  /** Bytes of batches in one request (a single larger batch still goes). Default 1 MiB. */
  readonly maxRequestBytes?: number | undefined;
  /** Size of the buffer for all partitions; `send` waits while it is full. Default 32 MiB. */
  readonly bufferBytes?: number | undefined;
  /**
   * Time limit for waiting for metadata and buffer space, capped by `deliveryTimeoutMs`. Default
   * 60,000.
   */
  readonly maxBlockMs?: Duration | undefined;
  /**
   * The acknowledgement to wait for. `"all"`: durable on every in-sync replica. `1`: durable on the
   * leader. `0`: none. `-1` is Kafka's name for `"all"`. Default `"all"`.
   */
  readonly acks?: "all" | 0 | 1 | -1 | undefined;
  /**
   * Lets the broker deduplicate retries, and keeps the order with up to `maxInFlight` batches in
   * flight. It needs `acks: "all"`, and is the default there. Otherwise one batch per partition is
   * in flight.
   */
  readonly idempotent?: boolean | undefined;
  /**
   * The compression codec. `runtime.compute.codecs` lists those of the platform. Default `"none"`.
   */
  readonly compression?: CompressionCodec | undefined;
  /**
   * Compression level of gzip (1 to 9) or zstd (1 to 22). Browsers ignore it. Default: the codec's
   * own.
   */
  readonly compressionLevel?: number | undefined;
  /**
   * Compresses a record that its topic would refuse as too large, with the strongest codecs of the
   * platform, whatever `compression` is set to. For records that were read from another topic, such
   * as dead letters. Default false.
   */
  readonly compressToFit?: boolean | undefined;
  /** Selects the partition of a record without `partition`. Default `"sticky"`. */
  readonly partitioner?: PartitionerOption | undefined;
  /**
   * Time limit from `send` to the acknowledgement, including all waits and retries. In a list, each
   * record's time starts with its turn. Default: 120,000 without progress.
   */
  readonly deliveryTimeoutMs?: Duration | undefined;
  /** Timeout of one attempt, capped by the rest of `deliveryTimeoutMs`. Default: 30,000 without progress. */
  readonly requestTimeoutMs?: Duration | undefined;
  /** First delay between attempts; doubles, with jitter. Default 100. */
  readonly retryBackoffMs?: Duration | undefined;
  /** Largest delay between attempts. Default 1,000. */
  readonly retryBackoffMaxMs?: Duration | undefined;
  /** Maximum requests in flight per broker, and batches per partition; 1 to 5. Default 5. */
  readonly maxInFlight?: number | undefined;
}

const DELAY_MS_MAX = 0x7fffffff;
const delay = duration(numberFrom(1, DELAY_MS_MAX));
const MIB = 1024 * 1024;
const codecNames: readonly CompressionCodec[] = ["none", "gzip", "snappy", "lz4", "zstd"];

/** The rule and the default of each option. */
const producerOptions = {
  lingerMs: withDefault(duration(numberFrom(0, 60_000)), 5),
  batchBytes: optional(numberFrom(256, 64 * MIB)),
  maxRequestBytes: withDefault(numberFrom(1024, 64 * MIB), MIB),
  bufferBytes: withDefault(numberFrom(1024, 16 * 1024 * MIB), 32 * MIB),
  maxBlockMs: withDefault(duration(numberFrom(0, Number.MAX_SAFE_INTEGER)), 60_000),
  acks: withDefault(oneOf("all", 1, 0, -1), "all"),
  idempotent: optional(trueOrFalse),
  compression: withDefault(
    rule<CompressionCodec>(`one of ${codecNames.join(", ")}`, (value) =>
      codecNames.some((name) => name === value),
    ),
    "none",
  ),
  compressionLevel: optional(integerFrom(1, 22)),
  compressToFit: withDefault(trueOrFalse, false),
  partitioner: withDefault(
    rule<PartitionerOption>('"sticky", "roundRobin", a function or a Partitioner', isPartitioner),
    "sticky",
  ),
  deliveryTimeoutMs: withDefault(delay, 120_000),
  requestTimeoutMs: optional(delay),
  retryBackoffMs: withDefault(delay, 100),
  retryBackoffMaxMs: withDefault(delay, 1_000),
  maxInFlight: withDefault(integerFrom(1, IN_FLIGHT_BATCHES_MAX), IN_FLIGHT_BATCHES_MAX),
} satisfies OptionTable<ProducerOptions>;

function isPartitioner(value: unknown): boolean {
  const isNamed = value === "sticky" || value === "roundRobin";
  return isNamed || typeof value === "function" || typeof Object(value).partition === "function";
}

/** Options of kafkajs and of Kafka's other clients. */
const producerHints: OptionHints = {
  allowAutoTopicCreation: "no topic is created by being mentioned; admin().createTopic() does it",
  transactionalId: "transactions need no id: client.transaction((tx) => { tx.send(...) })",
  createPartitioner: "write partitioner",
  retries: "a record is sent again until deliveryTimeoutMs is over",
  retry: "a record is sent again until deliveryTimeoutMs is over",
  timeout: "write deliveryTimeoutMs, or requestTimeoutMs for one attempt",
  batchSize: "write batchBytes",
  "batch.size": "write batchBytes",
};

/** The options as they hold. */
export type ProducerConfig = Omit<ConfigOf<typeof producerOptions>, keyof Dependent> & Dependent;

/** The options that decide how a batch is compressed. */
export interface Compression {
  readonly compression: CompressionCodec;
  readonly compressionLevel?: number | undefined;
  readonly compressToFit: boolean;
}

/** Options that are derived from the given ones. */
interface Dependent {
  readonly acks: "all" | 0 | 1;
  readonly batchBytes: number;
  readonly idempotent: boolean;
  readonly requestTimeoutMs: number;
  /** @internal Which timeouts the user has left to the SDK. */
  readonly isIdleTimeout?: Readonly<Record<"block" | "delivery" | "request", boolean>>;
}

/**
 * With a client that others use too (`client`), or with one of its own (`runtime` and `bootstrap`).
 */
export type ProducerConstructorOptions = ProducerOptions &
  ({ readonly client: ClusterPort } | ClusterClientOptions);

export interface ProducerSetup {
  readonly client: ClusterPort;
  /** To be closed with the producer. */
  readonly ownsClient: boolean;
  readonly config: ProducerConfig;
}

/**
 * Checks each option, then how they fit together, and fills in the defaults.
 * @throws MillraceError `INVALID_CONFIG_VALUE`, `UNSUPPORTED_COMPRESSION_TYPE`; `INVALID_ARGUMENT`
 *   for an address
 */
export function readProducerOptions(options: ProducerConstructorOptions): ProducerSetup {
  const {
    client,
    ownsClient,
    config: given,
  } = readOptionsAndClient<ClusterPort, typeof producerOptions>(
    options,
    producerOptions,
    producerHints,
  );
  const { deliveryTimeoutMs, lingerMs } = given;
  const acks = given.acks === -1 ? "all" : given.acks;
  const config = {
    ...given,
    acks,
    batchBytes: given.batchBytes ?? defaultBatchBytes(given),
    idempotent: given.idempotent ?? acks === "all",
    requestTimeoutMs:
      given.requestTimeoutMs ?? Math.min(30_000, Math.max(1, deliveryTimeoutMs - lingerMs)),
    isIdleTimeout: {
      block: isIdleTimeout(options, "maxBlockMs") && isIdleTimeout(options, "deliveryTimeoutMs"),
      delivery: isIdleTimeout(options, "deliveryTimeoutMs"),
      request: isIdleTimeout(options, "requestTimeoutMs"),
    },
  };
  checkCompression(config, client.runtime.compute.codecs);
  checkRelations(config);
  return { client, ownsClient, config };
}

/** Each batch costs every replica a sync, so a backlog travels in large ones. */
function defaultBatchBytes(
  limits: Pick<ProducerConfig, "bufferBytes" | "maxRequestBytes">,
): number {
  const wanted = Math.min(256 * 1024, limits.maxRequestBytes, Math.floor(limits.bufferBytes / 16));
  return Math.max(64 * 1024, wanted);
}

const LEVELS_MAX: Partial<Record<CompressionCodec, number>> = { gzip: 9, zstd: 22 };

function checkCompression(
  { compression, compressionLevel: level }: ProducerConfig,
  codecs: readonly CompressionCodec[],
): void {
  if (!codecs.includes(compression)) {
    throw new MillraceError(
      "UNSUPPORTED_COMPRESSION_TYPE",
      `compression: this platform cannot write ${compression}; choose one of ${codecs.join(", ")}`,
    );
  }
  const max = LEVELS_MAX[compression] ?? 0;
  if (level !== undefined && level > max) {
    const expected =
      max === 0 ? `none, ${compression} has no levels` : `an integer from 1 to ${max}`;
    throw refusal(mismatch("compressionLevel", expected, level));
  }
}

function checkRelations(config: ProducerConfig): void {
  const { acks, batchBytes, bufferBytes, deliveryTimeoutMs, lingerMs, maxRequestBytes } = config;
  const { requestTimeoutMs, retryBackoffMs, retryBackoffMaxMs } = config;
  if (config.idempotent && acks !== "all") {
    throw refusal(`idempotent: needs acks "all", got acks ${acks}`);
  }
  const attemptMs = lingerMs + requestTimeoutMs;
  atMost("batchBytes", batchBytes, "maxRequestBytes", maxRequestBytes);
  atMost("batchBytes", batchBytes, "bufferBytes", bufferBytes);
  atMost("retryBackoffMs", retryBackoffMs, "retryBackoffMaxMs", retryBackoffMaxMs);
  if (deliveryTimeoutMs < attemptMs) {
    const expected = `at least lingerMs + requestTimeoutMs (${attemptMs})`;
    throw refusal(mismatch("deliveryTimeoutMs", expected, deliveryTimeoutMs));
  }
}

function atMost(name: string, value: number, limitName: string, limit: number): void {
  if (value > limit) {
    throw refusal(mismatch(name, `at most ${limitName} (${limit})`, value));
  }
}
