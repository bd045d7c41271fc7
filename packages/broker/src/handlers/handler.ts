// The input and output of every API handler. A handler decodes nothing and sends nothing: it gets a
// typed request, decides, and answers with a typed body; a thrown MillraceError becomes the
// answer's error.

import {
  type ApiName,
  errorCode,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
} from "@millrace/protocol";
import type { ConnectionSecurity } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type { Sender } from "../partitions/sender.js";
import type { Access } from "../security/access.js";
import type { AcceptingProof } from "../security/cluster-secret.js";
import type { Login, User } from "../security/login.js";

/** Long work of one request, in steps. */
export interface Steps {
  /**
   * To be called after each step: undefined, or a promise that resolves when it is this connection's turn again. `mustWait`: always a
   * promise, for work that waited for something: many requests may have waited for the same.
   */
  next(mustWait?: boolean): Promise<void> | undefined;
}

/** The authentication state of a connection. */
export interface Credentials {
  /** The page that a browser opened it for; undefined: no browser. */
  readonly origin: string | undefined;
  /** The named listener by which it came; undefined: the main port. */
  readonly listenerName?: string | undefined;
  /** It may do nothing else yet. */
  readonly mustAuthenticate: boolean;
  /** The state of `authenticate` between its steps, for a node and for a user. */
  proof: AcceptingProof | undefined;
  login: Login | undefined;
  /** The authenticated user. */
  readonly user: User | undefined;
  /** The other side has proved it. */
  becomeNode(): void;
  /** @throws MillraceError `BROKER_OVERLOADED` when all seats are taken */
  becomeUser(user: User): void;
}

/** The connection behind a request. */
export interface CallConnection {
  /** Connections that were accepted later have higher numbers. */
  readonly number: number;
  /** The name that the user gave the client; null: none. */
  readonly clientId: string | null;
  readonly facts: { readonly software: string };
  readonly remoteAddress: string;
  /** The `Host` header of its upgrade. */
  readonly host: string | undefined;
  /** Undefined when it is not encrypted. */
  readonly security: ConnectionSecurity | undefined;
  readonly isOpen: boolean;
  readonly sender: Sender;
  /** Called by `hello`: from now on other requests and larger frames are taken. */
  introduce(client: { clientId: string | null; software: string }): void;
  /** The other side has proved that it is a node of the cluster. */
  readonly isNode: boolean;
  /** Its group members outlive it until their sessions end: it is a Kafka client's. */
  readonly keepsSessions?: boolean;
  readonly credentials: Credentials;
  /** The response budget of all connections of its kind. */
  readonly responses: BrokerServices["responses"];
  /**
   * Runs work that makes a large answer: one at a time, and only while the client takes what it was sent; at once if
   * nothing is in its way. The work runs too when the connection closed meanwhile.
   */
  inTurn<T>(work: () => T | Promise<T>): T | Promise<T>;
  /** For work that may take long: others get their turn between its steps. */
  steps(): Steps;
  /** Ends of its long polls. They are called when it closes, or when the client sends more than may wait behind them. */
  readonly waits: Set<() => void>;
  /** Calls back when it closes. Returns the unsubscribe function. */
  whenClosed(callback: () => void): () => void;
}

export interface Call {
  readonly connection: CallConnection;
  /** The caller's permissions on the resources of this request. */
  readonly access: Access;
  /**
   * When the request came, by the monotonic clock. A handler resets it after a wait that is not the
   * broker's work.
   */
  startedAtMs: number;
  /** False: a fetch gets no records, since its client has read more than its quota allows. */
  mayRead?: boolean;
  /** The frame's byte string of record batches. */
  readonly records: Uint8Array;
  /**
   * The function is present when `records` lie in pooled memory. That memory is reused once the
   * request is served, or after this call, once no reference is left. Bytes that must stay are
   * copied before.
   */
  readonly releaseRecords: (() => void) | undefined;
  /**
   * The request is about to wait for long, and its message is not needed any more. From now on the request counts only what it
   * still holds, so that requests that wait keep no others out.
   */
  letGo(stillHeldBytes: number): void;
  /** Keeps the request's bytes counted until `work` settles, though it is answered before. */
  holdUntil(work: Promise<unknown>): void;
}

export interface Answer<N extends ApiName> {
  readonly body: ResponseOf<N>;
  /** Encoded already: the items of the list at the end of `body`, which is empty there. */
  readonly items?: readonly Uint8Array[];
  /** Sent as they are, without copying. */
  readonly records?: readonly Uint8Array[];
  /** Releases `records`. Call it once, when they were sent or never will be. */
  readonly release?: (() => void) | undefined;
}

export type Handler<N extends ApiName> = (
  broker: BrokerServices,
  request: RequestOf<N>,
  call: Call,
) => Answer<N> | Promise<Answer<N>>;

/** The fields of an item's result on the wire. */
export function wireResult(result: { error: WireErrorName; message: string | null }): {
  errorCode: number;
  errorMessage: string | null;
} {
  return { errorCode: errorCode(result.error), errorMessage: result.message };
}
