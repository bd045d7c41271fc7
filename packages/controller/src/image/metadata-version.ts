// The version of the metadata: which kinds of records its log may hold, and what they mean. It is
// part of the metadata, so that all nodes agree on it. A release writes what the cluster's version
// allows, and knows the version after it: nodes can be upgraded one after the other, and back,
// until the cluster is told to go on to the next version.

import { ProtocolError } from "@millrace/protocol";
import type { Voter } from "@millrace/raft";
import type { Random } from "@millrace/runtime";
import type { BrokerImage, MetadataImage } from "./metadata-image.js";
import type { MetadataRecord } from "./metadata-record.js";

/** Kafka's name for it. */
export const METADATA_VERSION_FEATURE = "metadata.version";
/**
 * Marks a cluster that was founded with the balancer, which is then on by default. Earlier releases
 * keep a feature that they do not know, so the mark needs no version.
 */
export const BALANCER_FEATURE = "balancer";

/**
 * The `metadata.version` that brought each feature. A release that knows a version has all features
 * up to it. New optional fields need no version, because releases that do not know them skip them.
 *
 * Stored data can raise the version (required-version.ts). A single node at 4 has no voters.
 */
export const versionOf = {
  /** Data that every release may ignore. */
  firstRelease: 1,
  /** Several brokers, which may be fenced, drained and removed. */
  brokers: 2,
  /** Users, tokens, ACLs and quotas. */
  security: 2,
  /** Groups and transactions. */
  coordinators: 2,
  /** The log names its voters, any of them may decide, and each term begins with a record. */
  voters: 3,
  /** Topics may have every setting of Kafka 4. */
  kafkaTopicSettings: 4,
  /** Followers tell their leader when they have deleted records. */
  followerStarts: 4,
  /** The schema registry has a topic, and ACLs and tokens may name subjects. */
  schemaRegistry: 5,
  mirrors: 6,
  /** Share groups, group configurations, delayed records and the assignor `copartitioned`. */
  queues: 7,
  backups: 8,
  tiering: 9,
  /** Brokers take part in consistent cuts. */
  cuts: 10,
  hiddenTopics: 10,
  /** Brokers read and write the stamps of a topic's history. */
  historyStamps: 10,
  topicRestore: 10,
  schemaValidation: 10,
  /** A leader recognizes a repeated batch before it applies any rule. */
  repeatsBeforeRules: 10,
  recordIds: 11,
  schedules: 11,
  /** The pause and the rate limit of queues. */
  queueControl: 11,
  clusterSettings: 12,
  balancer: 12,
  /** Mirrors' logins are stored encrypted. */
  sealedSecrets: 12,
  /** Brokers report their configuration and follow the effective values, which `config set` overrides. */
  sharedConfiguration: 13,
  /** A delayed record may replace the waiting one with its id, and is placed again at its delivery. */
  replacements: 13,
  /** A queue parks jobs in pages, and stores the bucket of a slow rate limit. */
  parkedJobs: 13,
  /** The schedule keeps the longest wait of a debounce. */
  debounceLimits: 14,
  /** Brokers report their disk and their links, and one that is unfit hands its work over. */
  fitness: 14,
  /** The jobs of a queue can be removed, and a queue can limit its running jobs. */
  jobControl: 14,
  /** Any broker answers a question about a job, by asking the others. */
  jobAnswers: 15,
  /** A queue stores its failed jobs in pages. */
  failurePages: 15,
  /** Topics may have `key.index`, and tokens the right `readKeys`. */
  keys: 16,
  /** The appends of a transaction may have ids. */
  transactionalAppendIds: 17,
  /** A job's id may be unique among the unfinished jobs of its queue. */
  uniqueJobs: 18,
  /** A queue may start its jobs by their priorities. */
  jobPriorities: 18,
  /** Any broker lists a queue's done and failed jobs, by asking the others. */
  jobLists: 18,
  /** Health reports another broker's expiring certificate as a notice. */
  certificateNotices: 18,
  /** Retention may keep the unfinished jobs of a queue. */
  keptJobs: 19,
  /** A schedule may be unique, or run at once when it is new. */
  uniqueSchedules: 19,
} as const;

export type VersionedFeature = keyof typeof versionOf;

export const NEWEST_KNOWN = 19;
/**
 * The version assumed for a broker that reports none; releases that know 3 are the first to report
 * it.
 */
export const UNSAID_VERSION = 2;
/**
 * The version of new clusters, which the previous release also reads. A second node raises it when
 * it joins.
 */
const WRITTEN = 1;

export const metadataVersion = ({ features }: Pick<MetadataImage, "features">): number =>
  features.get(METADATA_VERSION_FEATURE) ?? WRITTEN;

/** Whether the log names its voters. Without them the first broker is the only controller. */
export const hasVoters = (image: Pick<MetadataImage, "features" | "voters">): boolean =>
  metadataVersion(image) >= versionOf.voters && image.voters.length > 0;

/** The record that sets the version. */
export const versionRecord = (level: number): MetadataRecord => ({
  kind: "featureLevel",
  body: { name: METADATA_VERSION_FEATURE, level },
});

/**
 * The first release ignores the version, but refuses a record type that it lacks. This record has
 * such a type and changes nothing, so it stands beside every version above 1 that data raised.
 */
export const firstReleaseBarrier: MetadataRecord = {
  kind: "unregisterBroker",
  body: { nodeId: -1, brokerEpoch: -1 },
};

/** Returns the newest version that this release and every broker of the cluster support. */
export function commonVersion(brokers: Iterable<Pick<BrokerImage, "maxMetadataVersion">>): number {
  return Math.min(NEWEST_KNOWN, ...Array.from(brokers, (broker) => broker.maxMetadataVersion));
}

/** Whether the broker's release has the feature. */
export const supports = (
  broker: Pick<BrokerImage, "maxMetadataVersion">,
  feature: VersionedFeature,
): boolean => broker.maxMetadataVersion >= versionOf[feature];

/** Returns a registered broker whose release lacks the feature. */
export const brokerWithout = (
  { brokers }: Pick<MetadataImage, "brokers">,
  feature: VersionedFeature,
): BrokerImage | undefined => [...brokers.values()].find((broker) => !supports(broker, feature));

/** Whether the release of every registered broker, running or not, has the feature. */
export const allBrokersSupport = (
  image: Pick<MetadataImage, "brokers">,
  feature: VersionedFeature,
): boolean => brokerWithout(image, feature) === undefined;

/** Returns the brokers whose release does not know the newest version. */
export const olderBrokers = ({ brokers }: Pick<MetadataImage, "brokers">): number[] =>
  [...brokers.values()]
    .filter(({ maxMetadataVersion }) => maxMetadataVersion < NEWEST_KNOWN)
    .map(({ nodeId }) => nodeId);

/** Raises the version. From 3 on the log names its voters: so far that is the one that decides. */
export function versionRecords(
  image: Pick<MetadataImage, "features" | "voters">,
  level: number,
  controller: Voter,
): readonly MetadataRecord[] {
  return [
    ...(level > metadataVersion(image) ? [versionRecord(level)] : []),
    ...(level >= versionOf.voters && !hasVoters(image)
      ? [{ kind: "voters", body: { voters: [controller] } } as const]
      : []),
  ];
}

/** @throws ProtocolError `UNSUPPORTED_VERSION` */
export function assertKnownVersion(level: number): void {
  if (level > NEWEST_KNOWN) {
    throw new ProtocolError(
      "UNSUPPORTED_VERSION",
      `the cluster's metadata has version ${level}, and this Millrace knows versions up to ${NEWEST_KNOWN}: start a newer release`,
    );
  }
}

/**
 * Returns the records that a cluster's first controller writes first. Producer ids begin at a
 * random multiple of 2^32, so that a log that is copied into another cluster never meets that
 * cluster's own producers.
 */
export function foundingRecords(random: Random): readonly MetadataRecord[] {
  const firstProducerId = (1 + random.below(2 ** 21 - 1)) * 2 ** 32;
  return [
    versionRecord(WRITTEN),
    { kind: "featureLevel", body: { name: BALANCER_FEATURE, level: 1 } },
    {
      kind: "producerIds",
      body: { nodeId: -1, nextProducerId: firstProducerId, firstProducerId },
    },
  ];
}
