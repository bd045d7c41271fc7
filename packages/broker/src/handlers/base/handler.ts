// The types of the native protocol's operations.

import {
  type ApiName,
  errorCode,
  type RequestOf,
  type ResponseOf,
  type WireErrorName,
} from "@millrace/protocol";
import type { Caller, CallerCredentials } from "../../requests/caller.js";
import type { Call, Operation } from "../../requests/operation.js";
import type { AcceptingProof } from "../../security/cluster-secret.js";
import type { Login, User } from "../../security/login.js";

/** The authentication state of a connection. */
export interface Credentials extends CallerCredentials {
  /** The origin of the web page that opened the connection; undefined for other clients. */
  readonly origin: string | undefined;
  /** The state of `authenticate` between its steps, for a node and for a user. */
  proof: AcceptingProof | undefined;
  login: Login | undefined;
  /** Records that the peer has proved the cluster secret. */
  becomeNode(): void;
  /** @throws MillraceError `BROKER_OVERLOADED` when the broker is at `connections.max` */
  becomeUser(user: User): void;
}

/** A caller with state that outlasts a request: a login, fetch sessions, group membership. */
export interface CallConnection extends Caller {
  /** Connections that were accepted later have higher numbers. */
  readonly number: number;
  readonly credentials: Credentials;
  readonly facts: { readonly software: string };
  /** Its group members outlive it until their sessions end, as Kafka's clients expect. */
  readonly keepsSessions?: boolean;
  /** Records the client's `hello`. The connection then accepts other requests and larger frames. */
  introduce(client: Introduction): void;
  /**
   * Sends a push, which must not change afterwards. Returns false instead if the client has not
   * taken its earlier messages. Only the native protocol has pushes.
   */
  push?(chunks: readonly Uint8Array[]): boolean;
  /** The time since the client last reported that a response is still arriving. */
  readonly receiptAgeMs?: number;
}

/** What a client says about itself in `hello`. */
export interface Introduction {
  readonly clientId: string | null;
  readonly software: string;
  readonly takesReceipts?: boolean | undefined;
  readonly wantsPieces?: boolean | undefined;
}

export type ConnectionCall = Call<CallConnection> & { readonly correlationId?: number };

export interface HandlerResponse<N extends ApiName> {
  readonly body: ResponseOf<N>;
  /** Encoded already: the items of the list at the end of `body`, which is empty there. */
  readonly items?: readonly Uint8Array[];
  /** Sent as they are, without copying. */
  readonly records?: readonly Uint8Array[];
  /** Releases `records`. Call it once, when they were sent or never will be. */
  readonly release?: (() => void) | undefined;
}

/** An operation that every caller can use, with or without a connection. */
export type NativeOperation<N extends ApiName, Services = unknown> = Operation<
  RequestOf<N>,
  HandlerResponse<N>,
  Call,
  Services
>;

/** An operation that keeps state in the caller's connection. */
export type ConnectionOperation<N extends ApiName, Services = unknown> = Operation<
  RequestOf<N>,
  HandlerResponse<N>,
  ConnectionCall,
  Services
>;

/** The fields of an item's result on the wire. */
export function wireResult(result: { error: WireErrorName; message: string | null }): {
  errorCode: number;
  errorMessage: string | null;
} {
  return { errorCode: errorCode(result.error), errorMessage: result.message };
}
