// The requests between the nodes of a cluster, and their authentication.

import { NODE_FRAME_BYTES_MAX } from "../limits.js";
import {
  array,
  boolean,
  bytes,
  type Infer,
  integer,
  map,
  nullable,
  oneOf,
  optional,
  sparse,
  text,
  tuple,
  uuid,
  withOptional,
} from "../schema.js";
import {
  type BrokerCondition,
  type BrokerFault,
  brokerCondition,
  brokerFault,
} from "./cluster/fitness.js";
import { int32, safeInteger } from "./fields.js";
import { produceRequest, produceResponse } from "./records/produce.js";
import { tokenRight } from "./security/tokens.js";

/** The requests and answers of commands hold up to this. */
const COMMAND_BYTES_MAX = NODE_FRAME_BYTES_MAX;
/** Tokens of identity providers are long. */
const AUTH_BYTES_MAX = 12 * 1024;

export const authenticateRequest = map({
  /** One of those that `hello` offered. */
  mechanism: text(64),
  /** The mechanism's message for this step. */
  authBytes: bytes(AUTH_BYTES_MAX),
});

export const authenticateResponse = map({
  /** The same of the other side. */
  authBytes: bytes(4096),
  /**
   * After the last step: the connection is closed after this time unless it authenticates again. 0
   * means no limit.
   */
  sessionLifetimeMs: sparse(integer(0), 0),
});

export const envelopeRequest = map({
  /** The name of the controller's command. */
  command: text(64),
  /** The command's own request, as one CBOR item. */
  request: bytes(COMMAND_BYTES_MAX),
});

export const envelopeResponse = map({
  /** The command's own answer, as one CBOR item. */
  response: bytes(COMMAND_BYTES_MAX),
  /** Metadata that holds every record before this offset shows what the command did. */
  endOffset: safeInteger,
});

export const forwardedUser = map({
  name: text(),
  /** The limits of the user's token; null for a login without such limits. */
  rights: nullable(array(tokenRight)),
});
export type ForwardedUser = Infer<typeof forwardedUser>;

export const forwardProduceRequest = map({
  /** The user whose permissions apply; null for an anonymous client. */
  user: nullable(forwardedUser),
  request: produceRequest,
});

export const forwardProduceResponse = map({ response: produceResponse });

export const fetchSnapshotRequest = map({
  /** Which one: the offset behind its last record, and the epoch of that record. */
  endOffset: safeInteger,
  epoch: int32,
  /** The byte position in the file at which to continue. */
  position: safeInteger,
});

export const fetchSnapshotResponse = map({
  /** The size of the whole file. */
  sizeBytes: safeInteger,
});

export const brokerHeartbeatRequest = /* @__PURE__ */ withOptional<"condition" | "wantsMark">()(
  map({
    nodeId: int32,
    /** As the controller answered the registration. */
    brokerEpoch: safeInteger,
    /** How far the node's own disk has the metadata log. A disk that has less when it comes back was set back. */
    metadataOffset: optional(safeInteger, -1),
    /** The facts by which the controller decides whether the broker is fit. */
    condition: sparse<BrokerCondition | undefined>(brokerCondition, undefined),
    /** The node has stored records, and asks the controller to store `metadataOffset`. */
    wantsMark: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const brokerHeartbeatResponse = /* @__PURE__ */ withOptional<"fault">()(
  map({
    /** It leads nothing, and is in sync nowhere. */
    isFenced: boolean,
    /** The broker's fault. A broker whose disk hangs cannot learn it from the metadata log. */
    fault: sparse<BrokerFault | undefined>(brokerFault, undefined),
  }),
);

/** `[nodeId, directoryId]`: a node with another data directory is another voter. */
const voter = tuple({ nodeId: int32, directoryId: uuid });

/**
 * A message of Raft between the nodes that vote on the metadata log. Its response, if it has one, is a request in the other
 * direction. Which fields a kind has is in the package `raft`; those that it lacks are left out.
 */
export const raftRequest = /* @__PURE__ */ withOptional<"fromUrl" | "hasLogEnd">()(
  map({
    from: voter,
    to: voter,
    kind: oneOf("vote", "voteAnswer", "append", "appendAnswer", "snapshot", "timeoutNow"),
    term: int32,
    isPreVote: sparse(boolean, false),
    isTransfer: sparse(boolean, false),
    isGranted: sparse(boolean, false),
    isMatching: sparse(boolean, false),
    /** Where the sender's log ends, or equals the other one. */
    endOffset: sparse(safeInteger, 0),
    /** The epoch of the last record before `endOffset`; -1 if there is none. */
    epoch: sparse(int32, -1),
    /** Behind the body are record batches from here on, if `toOffset` is higher. */
    fromOffset: sparse(safeInteger, 0),
    previousEpoch: sparse(int32, -1),
    toOffset: sparse(safeInteger, 0),
    committedOffset: sparse(safeInteger, 0),
    acknowledgedOffset: sparse(safeInteger, 0),
    flushedOffset: sparse(safeInteger, 0),
    /** By the leader's own clock, in milliseconds. */
    sentAtMs: sparse(safeInteger, 0),
    /** With `vote`: the sender's address, which may have changed since its last registration. */
    fromUrl: sparse<string | undefined>(text(2048), undefined),
    /** With `voteAnswer`: `endOffset` and `epoch` are set, even if the log is empty. */
    hasLogEnd: sparse<boolean | undefined>(boolean, undefined),
  }),
);

export const raftResponse = map({});

export const reportStallsRequest = /* @__PURE__ */ withOptional<"loading">()(
  map({
    /** The sender. */
    nodeId: int32,
    /** All its operations that keep failing; an empty list withdraws the last report. */
    stalls: array(
      map({
        operation: text(200),
        /** Examples of the failing objects, such as partitions. */
        subjects: array(text(300), 10),
        /** The number of all failing objects. */
        count: integer(0),
        /** The latest error. */
        cause: text(500),
        durationMs: integer(0),
      }),
      100,
    ),
    /** The partitions of internal topics that it has been loading for a second or longer. */
    loading: sparse<readonly string[] | undefined>(array(text(300), 100), undefined),
  }),
);

export const reportStallsResponse = map({});
