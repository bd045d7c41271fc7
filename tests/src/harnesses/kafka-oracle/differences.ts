// The one table of differences from Apache Kafka that the comparison allows. A row that no response
// needs fails the comparison. docs/reference/kafka.md shows the table:
// run `npm run verify -- kafka --docs`.

import type { ApiName } from "@millrace/kafka-protocol";
import type { Json } from "./normalize.js";

/** One field that differs. A value is undefined where it is absent, 0 or false. */
export interface Difference {
  readonly api: ApiName;
  readonly step: string;
  readonly path: string;
  readonly kafka: Json | undefined;
  readonly millrace: Json | undefined;
}

export interface AllowedDifference {
  readonly topic: string;
  /** Millrace's behaviour, and Kafka's where it helps. */
  readonly behaviour: string;
  readonly reason: string;
  covers(difference: Difference): boolean;
}

type Covers = AllowedDifference["covers"];

/** Matches `api: step: path`. */
const at =
  (place: RegExp, values: Covers = () => true): Covers =>
  (difference) =>
    place.test(`${difference.api}: ${difference.step}: ${difference.path}`) && values(difference);

const either =
  (...all: readonly Covers[]): Covers =>
  (difference) =>
    all.some((covers) => covers(difference));

const millraceHas =
  (value: Json | undefined): Covers =>
  ({ millrace }) =>
    JSON.stringify(millrace) === JSON.stringify(value);

const onlyKafkaHas = millraceHas(undefined);
const INVALID_GROUP_ID = 24;
const UNKNOWN_MEMBER_ID = 25;
const INVALID_REQUEST = 42;

export const allowedDifferences: readonly AllowedDifference[] = [
  {
    topic: "APIs",
    behaviour:
      "Streams groups, the requests among Kafka's own share coordinators, delegation tokens, WriteTxnMarkers and the APIs that change features or voters are not advertised.",
    reason: "Millrace lacks these features, or has its own commands for them.",
    covers: at(/^apiVersions: ranges: \/(27|3[89]|4[01]|57|64|8\d|9[3-9])$/, onlyKafkaHas),
  },
  {
    topic: "compression framing",
    behaviour:
      "A batch that Kafka's readers cannot unpack, such as one with linked LZ4 blocks or a zstd window above 128 MiB, is recompressed. Kafka refuses it.",
    reason:
      "Codecs such as lz4js write these frames, and producers that use them must keep working.",
    covers: at(
      /^produce: (lz4 with (linked|a reserved|two frames|an empty (raw|packed)|\w+ last literal)|zstd with a .*window)/,
      millraceHas("stored"),
    ),
  },
  {
    topic: "`share.version`",
    behaviour:
      "It is 1. A record that a Kafka client releases at the delivery limit is dropped and counted.",
    reason: "The SDK's workers write dead letters themselves; the broker writes none.",
    covers: at(/^apiVersions: features: \/\w+\/share\.version\//, millraceHas(1)),
  },
  {
    topic: "newest versions",
    behaviour:
      "Fetch ends at version 13, OffsetCommit and OffsetFetch at 9, TxnOffsetCommit at 5, DescribeLogDirs at 4 and DeleteGroups at 2.",
    reason: "Clients negotiate versions, and none that was tried needs the later ones.",
    covers: at(
      /^apiVersions: ranges: \/(1|8|9|28|35|42)\/maxVersion$/,
      ({ kafka, millrace }) => Number(millrace) < Number(kafka),
    ),
  },
  {
    topic: "features",
    behaviour: "Only `group.version`, `share.version` and `transaction.version` are reported.",
    reason: "The others, `metadata.version` among them, describe Kafka's own internals.",
    covers: at(
      /^apiVersions: features: \/\w+Features\/(metadata|kraft|streams|eligible[\w.]+)\.version$/,
      onlyKafkaHas,
    ),
  },
  {
    topic: "fetch sessions",
    behaviour: "No session is created, so clients name all partitions in each fetch.",
    reason: "Kafka does the same when its cache of sessions is full.",
    covers: at(/^fetch: new session: \/hasSession$/),
  },
  {
    topic: "`lastFetchedEpoch` in a fetch",
    behaviour: "The field is ignored.",
    reason: "It is for Kafka's followers. Consumers detect truncation with OffsetForLeaderEpoch.",
    covers: at(/^fetch: diverged fetch: .*\/divergingEpoch\//),
  },
  {
    topic: "aborted transactions",
    behaviour:
      "A fetch lists only those with records in its response, each from the first such record on.",
    reason: "Clients drop the same records.",
    covers: either(
      at(/^fetch: inside an aborted transaction: .*\/firstOffset$/, millraceHas(4)),
      at(/^fetch: at its marker: .*\/abortedTransactions$/, millraceHas([])),
    ),
  },
  {
    topic: "refused batches",
    behaviour:
      "`recordErrors` stays empty, and some refusals name the log's start offset where Kafka's say -1.",
    reason: "The whole batch is refused in both, and the error message names the cause.",
    covers: either(
      at(/^produce: .*\/recordErrors$/, millraceHas([])),
      at(/^produce: (two batches|late record): .*\/logStartOffset$/),
    ),
  },
  {
    topic: "a producer's timestamps",
    behaviour:
      "A repeated batch in a `CreateTime` topic gets no append time. DescribeProducers shows when the broker stored the last batch.",
    reason: "Kafka reports the batch's own timestamp in both places, which the client chose.",
    covers: either(
      at(/^produce: repeated: .*\/logAppendTimeMs$/, millraceHas(-1)),
      at(/^describeProducers: .*\/lastTimestamp$/, millraceHas("<now>")),
    ),
  },
  {
    topic: "producer epochs",
    behaviour: "Taking over a transactional id raises the epoch by one more than in Kafka.",
    reason: "The unused epoch lets the coordinator recognise the former producer's retries.",
    covers: at(
      /^(initProducerId: take over|endTxn: commit): \/producerEpoch$/,
      ({ kafka, millrace }) => millrace === Number(kafka) + 1,
    ),
  },
  {
    topic: "a first record without AddPartitionsToTxn",
    behaviour: "The record opens the producer's first transaction. Kafka refuses it.",
    reason: "The coordinator learns only from that request that a client announces its partitions.",
    covers: at(/^produce: before any announcement: .*\/(errorCode|baseOffset|logStartOffset)$/),
  },
  {
    topic: "ended transactions",
    behaviour: "An aborted one is shown as `Empty`, and an ended one has no start time.",
    reason: "The coordinator stores only whether the last one was committed.",
    covers: either(
      at(/^listTransactions: .*\/aborted\/transactionState$/, millraceHas("Empty")),
      at(/^describeTransactions: .*\/committed\/transactionStartTimeMs$/, millraceHas(-1)),
    ),
  },
  {
    topic: "long group ids",
    behaviour:
      "A `group.id` above 249 characters gets `INVALID_GROUP_ID`, and the broker logs why.",
    reason: "Groups are shared with the native protocol, whose clients read no longer id.",
    covers: at(/^joinGroup: long group id: \/errorCode$/, millraceHas(INVALID_GROUP_ID)),
  },
  {
    topic: "unknown members",
    behaviour:
      "JoinGroup accepts a member id that the group does not know. A member's commit to an unknown group gets `UNKNOWN_MEMBER_ID`.",
    reason: "The coordinator keeps no list of pending members. The client joins again in both.",
    covers: either(
      at(/^joinGroup: unknown member of an unknown group: /),
      at(/^offsetCommit: commit to an unknown group: /, millraceHas(UNKNOWN_MEMBER_ID)),
    ),
  },
  {
    topic: "committing -1 or -2",
    behaviour:
      "The partition's end or start at that moment is stored (kafkajs' `resetOffsets`). Kafka stores the number.",
    reason: "Native consumers of the same group need a real offset.",
    covers: at(/^offsetFetch: after the reset: .*\/committedOffset$/, ({ kafka }) => kafka === -2),
  },
  {
    topic: "DescribeGroups for a KIP-848 group",
    behaviour: "The group is described like a classic one. Kafka calls it unknown.",
    reason: "Older tools can then show the groups of native consumers.",
    covers: at(/^describeGroups: describe as classic: /),
  },
  {
    topic: "topic keys",
    behaviour:
      "`flush`, `deduplication.window.ms`, `key.index` and the two `confluent.*.schema.validation` keys are additional. The default of `retention.ms` has the synonym `log.retention.ms`, not `log.retention.hours`.",
    reason:
      "Millrace syncs before it acknowledges, can drop duplicates, index keys and enforce schemas, and has one broker key for each topic key.",
    covers: either(
      at(
        /^describeConfigs: empty list of keys: \/(flush|deduplication\.window\.ms|key\.index|confluent\.\w+\.schema\.validation)$/,
      ),
      at(/^describeConfigs: .*\/retention\.ms\/synonyms$/),
    ),
  },
  {
    topic: "keys of brokers and groups",
    behaviour:
      "Only [cluster settings](../operate/cluster.md#kafkas-tools) and the `share.*` keys of [queues](../guides/kafka.md#share-groups) can change. Deleting another key of a broker succeeds.",
    reason: "A broker reads the other keys at its start.",
    covers: at(/^describeConfigs: some keys: \/results\/group\/.*\/readOnly$/, millraceHas(true)),
  },
  {
    topic: "ACLs for one host",
    behaviour: "They are refused.",
    reason: "Millrace's ACLs apply to all hosts, and a wider rule would grant too much.",
    covers: at(/^createAcls: for one host: /, millraceHas(INVALID_REQUEST)),
  },
  {
    topic: "quotas",
    behaviour: "Fractions and `controller_mutation_rate` are refused.",
    reason: "Millrace could not enforce them as written.",
    covers: at(/^alterClientQuotas: (fraction|mutation rate): /, millraceHas(INVALID_REQUEST)),
  },
];
