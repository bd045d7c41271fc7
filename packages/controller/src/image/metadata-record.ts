// The records of the metadata log: what kinds there are, their fields, and their bytes. A record is
// CBOR `[type, version, body]`, the value of one record in a batch; type numbers are Kafka's where
// Kafka has the record. apply.ts defines what a record changes.

import {
  array,
  type BrokerFault,
  boolean,
  brokerFault,
  encodeRecordValue,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  openRecordValue,
  optional,
  ProtocolError,
  type RecordValueKind,
  type Schema,
  sparse,
  text,
  tuple,
  uuid,
} from "@millrace/protocol";

const int32 = integer(-0x80000000, 0x7fffffff);
const count = integer(0, 0x7fffffff);
const epoch = integer(0, 0x7fffffff);
const REPLICAS_MAX = 1000;
const replicas = array(int32, REPLICAS_MAX);

const kind = <Body>(type: number, body: Schema<Body>): RecordValueKind<Body> => ({
  type,
  version: 0,
  body,
});

export const configResource = oneOf("topic", "broker", "cluster");
export type ConfigResourceType = Infer<typeof configResource>;

/** The fields that change during a broker's incarnation. */
const brokerState = {
  /** The broker's session expired: it leads nothing and is in sync nowhere. */
  isFenced: sparse(boolean, false),
  /** It is about to stop, and gets nothing more to lead. */
  isShuttingDown: sparse(boolean, false),
  /** Its replicas go elsewhere, and it gets no new ones; a restart does not change that. */
  isDraining: sparse(boolean, false),
  /** It takes no records for want of space: others lead, and no leader waits for it. */
  isDiskFull: sparse(boolean, false),
  /** It runs, but cannot do its work, or has only just recovered: others lead in its place. */
  fault: sparse<BrokerFault | undefined>(brokerFault, undefined),
  /**
   * The epoch of the newest incarnation that sent a heartbeat after its registration, and so is
   * known to the broker's own disk.
   */
  heardBrokerEpoch: sparse(integer(), -1),
  /** How far its own disk had the metadata log then. */
  heardMetadataOffset: sparse(integer(), -1),
} as const;

/** The end of a replica's log when its broker registered. */
const reportedLog = tuple({
  nodeId: int32,
  brokerEpoch: integer(),
  endOffset: integer(),
  epoch: int32,
  epochStartOffset: integer(),
});

/** A partition's replica fields besides leader and ISR; each holds the whole new value. */
const replicaState = {
  /**
   * KIP-966: out of sync, yet with everything that was committed, because the ISR is below
   * `min.insync.replicas`.
   */
  eligibleLeaderReplicas: sparse(replicas, []),
  /** The replicas that a reassignment is adding. */
  addingReplicas: sparse(replicas, []),
  /** The replicas that a reassignment removes once all new ones are in sync. */
  removingReplicas: sparse(replicas, []),
  /** The logs of restarted replicas. A release that drops them elects without comparing logs. */
  reportedLogs: sparse<readonly Infer<typeof reportedLog>[] | undefined>(
    array(reportedLog, REPLICAS_MAX),
    undefined,
  ),
} as const;

/**
 * A node, and the data directory that it had when it became a voter: with another one it has
 * forgotten its votes.
 */
const voter = map({ nodeId: int32, directoryId: uuid });
const VOTERS_MAX = 100;

/**
 * Every kind of metadata record. A new optional field needs no new version; a changed meaning does.
 */
export const recordKinds = {
  /** A broker started: a new incarnation of its node id. */
  registerBroker: kind(
    0,
    map({
      nodeId: int32,
      /** Drawn at every start, so that two incarnations never pass for one. */
      incarnationId: uuid,
      /** The data directory's id; a wiped disk returns with another. */
      directoryId: uuid,
      brokerEpoch: integer(),
      url: nullable(text(2048)),
      rack: nullable(text(249)),
      softwareVersion: text(249),
      /** Where other nodes reach it. */
      nodeUrl: sparse(nullable(text(2048)), null),
      /** It has TLS, and takes connections without it from other machines, too. */
      takesPlain: sparse(boolean, false),
      /** Its further ports by name, each with the address that clients of that port are told. */
      listeners: sparse(array(map({ name: text(64), url: text(2048) }), 16), []),
      /** Nodes with the same host id fail together. null: the node counts as a host. */
      hostId: sparse(nullable(text(249)), null),
      /** The newest `metadata.version` that the node understands. */
      maxMetadataVersion: sparse(integer(1, 32767), 1),
      ...brokerState,
    }),
  ),
  /** From `metadata.version` 2 on. The broker is forgotten. */
  unregisterBroker: kind(1, map({ nodeId: int32, brokerEpoch: integer() })),
  topic: kind(2, map({ name: text(249), topicId: uuid, isInternal: optional(boolean, false) })),
  /** A new partition. */
  partition: kind(
    3,
    map({
      topicId: uuid,
      partition: count,
      replicas,
      isr: replicas,
      /** -1: none. */
      leader: int32,
      leaderEpoch: epoch,
      /** Grows with every change of the partition's record. */
      partitionEpoch: epoch,
      ...replicaState,
      /** Replicas whose log exists on disk: if it is missing later, it was lost (KIP-858). */
      replicasWithLog: sparse(replicas, []),
    }),
  ),
  /** `value` null: back to the default. */
  config: kind(
    4,
    map({
      resourceType: configResource,
      resourceName: text(249),
      key: text(249),
      value: nullable(text()),
    }),
  ),
  /** A partition's new state. */
  partitionChange: kind(
    5,
    map({
      topicId: uuid,
      partition: count,
      leader: int32,
      leaderEpoch: epoch,
      partitionEpoch: epoch,
      isr: replicas,
      ...replicaState,
      /** null: as they were. */
      replicas: sparse(nullable(replicas), null),
      /** null: as they were. */
      replicasWithLog: sparse(nullable(replicas), null),
    }),
  ),
  removeTopic: kind(9, map({ topicId: uuid })),
  featureLevel: kind(12, map({ name: text(249), level: integer(0, 32767) })),
  /** From `metadata.version` 2 on. The whole new state of one incarnation. */
  brokerRegistrationChange: kind(
    17,
    map({ nodeId: int32, brokerEpoch: integer(), ...brokerState }),
  ),
  /** The block that ends before `nextProducerId` belongs to the broker permanently. */
  producerIds: kind(
    15,
    map({
      nodeId: int32,
      nextProducerId: integer(0),
      /** The cluster's first; null: as it was. */
      firstProducerId: optional(nullable(integer(0)), null),
    }),
  ),
  /**
   * From `metadata.version` 3 on. Millrace's own, as all from 1000 on: the nodes that vote on the
   * metadata log, all of them.
   */
  voters: kind(1000, map({ voters: array(voter, VOTERS_MAX) })),
  /**
   * From `metadata.version` 3 on. The first record of each term: what came before it is committed
   * with it.
   */
  newLeader: kind(1001, map({ nodeId: int32 })),
} as const;

export type MetadataRecordKind = keyof typeof recordKinds;
export type MetadataRecordBody<K extends MetadataRecordKind> = WithOptional<
  WithOptional<WithOptional<Infer<(typeof recordKinds)[K]["body"]>, "fault">, "reportedLogs">,
  "listeners" | "hostId"
>;
/**
 * A field that came after a release stays optional, so that code which builds the record compiles.
 */
type WithOptional<Body, Name extends string> = [Name] extends [keyof Body]
  ? Omit<Body, Name> & Partial<Pick<Body, Name>>
  : Body;
export type MetadataRecord = {
  [K in MetadataRecordKind]: { readonly kind: K; readonly body: MetadataRecordBody<K> };
}[MetadataRecordKind];

/** A `value` of null removes the topic's own entry. */
export const topicConfigRecord = (
  topic: string,
  key: string,
  value: string | null,
): MetadataRecord => ({
  kind: "config",
  body: { resourceType: "topic", resourceName: topic, key, value },
});

const kindsByType = new Map<number, MetadataRecordKind>(
  Object.entries(recordKinds).map(([name, entry]) => [entry.type, name as MetadataRecordKind]),
);

export function encodeMetadataRecord(record: MetadataRecord): Uint8Array {
  return encodeRecordValue(recordKinds[record.kind] as RecordValueKind<unknown>, record.body);
}

/**
 * @throws ProtocolError `CORRUPT_MESSAGE` when the bytes are no metadata record,
 *   `UNSUPPORTED_VERSION` when a newer version of Millrace wrote it: skipping a record would be
 *   guessing.
 */
export function decodeMetadataRecord(bytes: Uint8Array): MetadataRecord {
  const { type, version, body } = openRecordValue(bytes);
  const name = kindsByType.get(type);
  if (name === undefined || version > recordKinds[name].version) {
    throw new ProtocolError(
      "UNSUPPORTED_VERSION",
      `the metadata log holds a record of type ${type} version ${version}, which this version does not know`,
    );
  }
  const schema = recordKinds[name].body as Schema<unknown>;
  return { kind: name, body: body.as(schema, name) } as MetadataRecord;
}
