// The cluster as a whole.

import {
  array,
  boolean,
  map,
  oneOf,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../../schema.js";
import { count, int32, milliseconds, nullable, safeInteger } from "../fields.js";

export const describeClusterRequest = map({});

/** The metadata of one broker. */
export const brokerDescription = /* @__PURE__ */ withOptional<"fault">()(
  tuple({
    nodeId: int32,
    /** Where clients reach it. */
    url: text(2048),
    rack: optional(nullable(text()), null),
    /** "running", "fenced" (it is silent, or has handed all its work over), "stopping", or a newer version's word. */
    state: optional(text(64), "running"),
    /** Its replicas go elsewhere. */
    isDraining: optional(boolean, false),
    /** Where other nodes reach it; null on a node that is alone. */
    nodeUrl: optional(nullable(text(2048)), null),
    softwareVersion: optional(text(249), ""),
    /** Partitions that it leads; -1: not known. */
    leaderCount: optional(int32, -1),
    /** Partitions that it has a replica of, or gets one; -1: not known. */
    replicaCount: optional(int32, -1),
    /** The code of its fault, as in `problems`. */
    fault: sparse<string | undefined>(text(64), undefined),
  }),
);

export const describeClusterResponse = map({
  clusterId: text(249),
  controllerId: int32,
  brokers: array(brokerDescription),
  /** The id of the responding node. */
  nodeId: int32,
  softwareVersion: text(249),
  topicCount: count,
  partitionCount: count,
  /** The cluster's problems and their remedies, as text, worst first. */
  problems: optional(
    array(
      map({
        severity: oneOf("error", "warning", "notice"),
        message: text(),
        /** The kind of the problem. */
        code: sparse<string | undefined>(text(64), undefined),
      }),
    ),
    [],
  ),
  /** `[voterId]` of the controller quorum. */
  voters: optional(array(tuple({ nodeId: int32, url: nullable(text(2048)) })), []),
  /** Where the metadata log ends on the node that answers, committed or not; -1: it does not say. */
  metadataEndOffset: optional(safeInteger, -1),
  /** The epoch of the last record before that. */
  metadataEpoch: optional(int32, -1),
});

export const describeQuorumRequest = map({});

export const describeQuorumResponse = map({
  /** -1: none is known. */
  controllerId: int32,
  /** The Raft term, which grows with each election. */
  term: int32,
  /** `metadata.version`: which kinds of records the metadata may have. */
  metadataVersion: count,
  /** Where the controller's log ends; -1 from any other node. */
  endOffset: safeInteger,
  voters: array(
    tuple({
      nodeId: int32,
      /** Everything before it is on the voter's disk; -1: only the controller knows. */
      flushedOffset: safeInteger,
      /** Since the controller last heard it, in milliseconds; -1: only the controller knows, or it never did. */
      silentMs: safeInteger,
    }),
  ),
});

export const alterVotersRequest = map({
  /** All of them: an odd number. */
  voters: array(int32, 100),
  timeoutMs: milliseconds,
});

export const alterVotersResponse = map({});

export const upgradeClusterRequest = map({
  /** Only say what would be done. */
  validateOnly: optional(boolean, false),
  timeoutMs: milliseconds,
});

export const upgradeClusterResponse = map({
  /** `metadata.version` before. */
  from: count,
  /** And from now on: the newest that all brokers know. */
  to: count,
  /** Brokers that know none as new as this release's. */
  olderBrokers: array(int32),
});
