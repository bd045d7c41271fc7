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
 * New optional fields need no new version: releases that do not know them skip them.
 *
 * 1: one node. 2: several brokers, which may be fenced, drained and removed. 3: several nodes vote
 * on the metadata log, and any of them may decide. 4: topics may have every setting of Kafka 4.
 * 5: the schema registry has a topic, and ACLs and tokens may name subjects.
 * 6: mirrors, whose topics are read-only.
 * 7: share groups, group configurations, delayed records and the assignor `copartitioned`.
 * 8: backups in object storage. 9: tiered topics.
 * 10: one history through restores and switch-overs, and topics that enforce their schemas.
 * 11: record ids, schedules, and the pause and rate limit of queues.
 * 12: cluster settings, the balancer, and sealed passwords of mirrors.
 *
 * Stored data can raise the version, too (required-version.ts). A single node at 4 has no voters.
 */
export const NEWEST_KNOWN = 12;
/**
 * The version assumed for a broker that reports none; releases that know 3 are the first to report
 * it.
 */
export const UNSAID_VERSION = 2;
/** From here on the log names its voters, and each term begins with a record. */
export const VOTERS_VERSION = 3;
/**
 * The version of new clusters, which the previous release also reads. A second node raises it when
 * it joins.
 */
const WRITTEN = 1;

export const metadataVersion = ({ features }: Pick<MetadataImage, "features">): number =>
  features.get(METADATA_VERSION_FEATURE) ?? WRITTEN;

/** Whether the log names its voters. Without them the first broker is the only controller. */
export const hasVoters = (image: Pick<MetadataImage, "features" | "voters">): boolean =>
  metadataVersion(image) >= VOTERS_VERSION && image.voters.length > 0;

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
    ...(level >= VOTERS_VERSION && !hasVoters(image)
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
