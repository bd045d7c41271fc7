// The client behind a request, as operations see it. A caller has no socket: a connection is one
// for all of its requests, and `createCaller` makes one for a client without a connection.

import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, ConnectionSecurity, ServerRuntime } from "@millrace/runtime";
import { timeSlices, YoungSet } from "@millrace/runtime";
import { Sender } from "../partitions/appending/sender.js";
import type { User } from "../security/login.js";
import type { Logins } from "../security/logins.js";
import type { ByteBudget } from "./byte-budget.js";

/** Divides the long work of one request, so that other callers are served between the steps. */
export interface Steps {
  /**
   * Ends a step. Returns undefined, or a promise that resolves at the caller's next turn.
   * @param mustWait always returns a promise: many requests may have waited for the same event
   */
  next(mustWait?: boolean): Promise<void> | undefined;
}

export interface CallerCredentials {
  /** The authenticated user. */
  readonly user: User | undefined;
  /** The broker requires a login, and the caller has not logged in. */
  readonly mustAuthenticate: boolean;
  /** The named listener that accepted the caller; undefined for the main port. */
  readonly listenerName?: string | undefined;
}

export interface Caller {
  readonly credentials: CallerCredentials;
  /** The caller has authenticated as a node of the cluster. */
  readonly isNode: boolean;
  readonly clientId: string | null;
  readonly remoteAddress: string;
  /** The `Host` header that the caller sent. */
  readonly host: string | undefined;
  /** Undefined without TLS. */
  readonly security: ConnectionSecurity | undefined;
  /** False once the caller has disconnected. */
  readonly isOpen: boolean;
  /** Calls back when the caller disconnects. Returns the unsubscribe function. */
  whenClosed(callback: () => void): () => void;
  /** Callbacks that end the caller's long polls: on a disconnect, or when they block requests. */
  readonly waits: YoungSet<() => void>;
  /** Keeps the caller's appends in order. */
  readonly sender: Sender;
  /** The byte budget for responses. */
  readonly responses: ByteBudget;
  /**
   * Runs work that builds a large response: one at a time, and only while the caller reads its
   * responses. The work also runs if the caller disconnects meanwhile.
   */
  inTurn<T>(work: () => T | Promise<T>): T | Promise<T>;
  steps(): Steps;
  /** Returns steps between which other callers are served, but no further request of this one. */
  exclusiveSteps(): Steps;
}

/** Ends a request whose client disconnected during a wait, so that nothing is read or written. */
export function assertOpen(caller: Pick<Caller, "isOpen">): void {
  if (!caller.isOpen) {
    throw new MillraceError("NETWORK_EXCEPTION", "the client has disconnected");
  }
}

export interface CallerOptions {
  /** The authenticated user; undefined for an anonymous caller. */
  readonly user: User | undefined;
  readonly remoteAddress: string;
  readonly clientId?: string | null;
  readonly host?: string | undefined;
  readonly security?: ConnectionSecurity | undefined;
  readonly listenerName?: string | undefined;
  /** Aborts when the client disconnects. */
  readonly signal?: AbortSignalLike | undefined;
}

/** The longest time that a caller without a connection works before it yields. */
const STEP_MS = 10;

/** Returns the caller for a client without a connection, such as that of an HTTP request. */
export function createCaller(
  { logins, responses, runtime }: { logins: Logins; responses: ByteBudget; runtime: ServerRuntime },
  { clientId = null, host, listenerName, remoteAddress, security, signal, user }: CallerOptions,
): Caller {
  const waits = new YoungSet<() => void>();
  const closeCallbacks = new Set<() => void>();
  const close = (): void => {
    for (const callback of [...waits, ...closeCallbacks]) {
      callback();
    }
  };
  signal?.addEventListener("abort", close, { once: true });
  let sender: Sender | undefined;
  const steps = (): Steps => ({ next: timeSlices(runtime.clock, STEP_MS) });
  return {
    credentials: { user, listenerName, mustAuthenticate: logins.isRequired && user === undefined },
    isNode: false,
    clientId,
    remoteAddress,
    host,
    security,
    get isOpen() {
      return signal?.aborted !== true;
    },
    whenClosed(callback) {
      closeCallbacks.add(callback);
      return () => closeCallbacks.delete(callback);
    },
    waits,
    get sender() {
      sender ??= new Sender(this);
      return sender;
    },
    responses,
    inTurn: (work) => work(),
    steps,
    exclusiveSteps: steps,
  };
}
