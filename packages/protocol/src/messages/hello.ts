// The first request on every connection. Before its answer a frame may have 16 KiB.

import {
  array,
  boolean,
  integer,
  map,
  nullable,
  optional,
  sparse,
  text,
  tuple,
  withOptional,
} from "../schema.js";
import { count, int32, milliseconds } from "./fields.js";

export const helloRequest = /* @__PURE__ */ withOptional<"takesReceipts" | "wantsPieces">()(
  map({
    /** Name and version of the client's software, for the broker's log. */
    software: text(249),
    softwareVersion: text(249),
    /** A name the user gave the client. */
    clientId: optional(nullable(text(249)), null),
    /** Refused with `INCONSISTENT_CLUSTER_ID` when it is another. */
    clusterId: optional(nullable(text(249)), null),
    /** The client takes receipts while its requests arrive slowly. */
    takesReceipts: sparse(boolean, false),
    /** The client sees only whole messages, and wants large responses in pieces. */
    wantsPieces: sparse(boolean, false),
  }),
);

/**
 * A connection's flow-control limits; the broker keeps reading from a client that stays within
 * them.
 */
export const connectionLimits = map({
  /** Largest message in bytes that the broker takes; its responses may be larger. */
  maxFrameBytes: count,
  /** Requests without a response. */
  maxInFlightRequests: count,
  /** Bytes of requests without a response. */
  maxInFlightBytes: count,
  /** A connection on which no request came for this long is closed; connecting again is all it takes. */
  idleTimeoutMs: milliseconds,
});

export const helloResponse = /* @__PURE__ */ withOptional<
  "takesReceipts" | "idleWaitMs" | "maxMetadataVersion"
>()(
  map({
    software: text(249),
    softwareVersion: text(249),
    clusterId: text(249),
    nodeId: int32,
    /** `[apiKey, minVersion, maxVersion]` */
    apis: array(
      tuple({
        apiKey: integer(0, 32767),
        minVersion: integer(0, 32767),
        maxVersion: integer(0, 32767),
      }),
    ),
    limits: connectionLimits,
    /** Empty: none offered. */
    authMechanisms: array(text(64)),
    /** Whether `authenticate` must come next. */
    authenticationRequired: boolean,
    /** The broker sends and takes receipts on this connection. */
    takesReceipts: sparse(boolean, false),
    /** An idle reader's request may wait this long, because the broker ends it at any news. */
    idleWaitMs: sparse(milliseconds, 0),
    /** The newest `metadata.version` that the broker knows. Unlike `softwareVersion`, it also tells a build from git from the last release. */
    maxMetadataVersion: sparse(count, 0),
  }),
);
