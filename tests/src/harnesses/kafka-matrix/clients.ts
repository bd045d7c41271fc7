// The clients of the matrix: an old and a new release of each, and every minor release of Java's.

import { type Command, go, javaClient, npm, python } from "./install.js";

export interface Client {
  readonly name: string;
  readonly version: string;
  install(): Promise<Command>;
  /** Default: all five. */
  readonly codecs?: readonly string[];
  /** It cannot filter aborted records, and hands transaction markers to the application. */
  readonly readsUncommitted?: boolean;
  /** Its SCRAM messages are malformed, for Kafka 4 too: it logs in by PLAIN inside TLS. */
  readonly needsPlain?: boolean;
}

const javaVersions =
  "2.8.2 3.0.2 3.1.2 3.2.3 3.3.2 3.4.1 3.5.2 3.6.2 3.7.2 3.8.1 3.9.1 4.0.2 4.1.2 4.2.2 4.3.2 4.4.0";
const pythonCodecs = ["python-snappy", "lz4", "zstandard", "xxhash"];

/** Returns the client at each version. */
const releases = (
  name: string,
  versions: string,
  install: (version: string) => Promise<Command>,
  traits: Partial<Client> = {},
): Client[] =>
  versions
    .split(" ")
    .map((version) => ({ name, version, install: () => install(version), ...traits }));

const librdkafka =
  (interpreter?: string) =>
  (version: string): Promise<Command> =>
    python("librdkafka.py", [`confluent-kafka==${version}`], interpreter);
const kafkaPython =
  (interpreter?: string) =>
  (version: string): Promise<Command> =>
    python("kafka_python.py", [`kafka-python==${version}`, ...pythonCodecs], interpreter);

export const franzGo = (version = "1.22.6"): Promise<Command> =>
  go("franz-go", `github.com/twmb/franz-go@v${version}`);

export const clients: readonly Client[] = [
  ...releases("java", javaVersions, javaClient),
  // Debian 12 ships 2.0.2 of both librdkafka and kafka-python. Neither runs on a later Python than its 3.11.
  ...releases("librdkafka", "2.0.2", librdkafka("python3.11"), { needsPlain: true }),
  ...releases("librdkafka", "2.16.2", librdkafka()),
  ...releases("kafka-python", "2.0.2", kafkaPython("python3.11"), { readsUncommitted: true }),
  ...releases("kafka-python", "3.0.13", kafkaPython()),
  ...releases("aiokafka", "0.15.0", (version) =>
    python("aio.py", [`aiokafka[lz4,snappy,zstd]==${version}`]),
  ),
  ...releases("sarama", "1.45.0 1.63.0", (version) =>
    go("sarama", `github.com/IBM/sarama@v${version}`),
  ),
  ...releases(
    "kafka-go",
    "0.4.51",
    (version) => go("kafka-go", `github.com/segmentio/kafka-go@v${version}`),
    { readsUncommitted: true },
  ),
  ...releases("franz-go", "1.22.6", franzGo),
  ...releases("kafkajs", "2.2.4", (version) => npm("kafkajs.mjs", `kafkajs@${version}`), {
    codecs: ["none", "gzip"],
  }),
  ...releases("@platformatic/kafka", "2.20.0", (version) =>
    npm("platformatic.mjs", `@platformatic/kafka@${version}`),
  ),
];
