// An operation is a handler with its permission, audit entry and quota class. Each is required, so
// a new operation cannot omit one. `execute` applies them.

import type { MetadataImage } from "@millrace/controller";
import type { Needs } from "../broker-services.js";
import type { Access } from "../security/access.js";
import type { Authorization } from "./authorization.js";
import type { Caller } from "./caller.js";
import type { SlicedList } from "./division.js";

/** The state of one request. */
export interface Call<C extends Caller = Caller> {
  readonly caller: C;
  /** The caller's permissions on the resources of this request. Only `execute` provides them. */
  readonly access: Access;
  /**
   * When the request arrived, by the monotonic clock. A handler resets it after a wait that is not
   * the broker's work.
   */
  startedAtMs: number;
  /** False: a fetch gets no records, since its client has read more than its quota allows. */
  mayRead?: boolean;
  /** The monotonic time at which a quota began to hold this fetch back. Later requests may have overtaken it. */
  heldSinceMs?: number;
  /** The bytes that a fetch has searched for its records. They count as read. */
  scannedBytes?: number;
  /** The bytes that the broker has written for the caller, beyond those of the request. */
  writtenBytes?: number;
  /** The record batches that came with the request. */
  readonly records: Uint8Array;
  /**
   * The function is present when `records` lie in pooled memory. That memory is reused once the
   * request is served, or after this call, once no reference is left. Bytes that must stay are
   * copied before.
   */
  readonly releaseRecords: (() => void) | undefined;
  /**
   * Releases the request's message before a long wait. The request then counts only
   * `stillHeldBytes` against the budget, so that waiting requests do not block others.
   */
  releaseRequest(stillHeldBytes: number): void;
  /** Keeps the request's bytes counted until `work` settles, even if the response leaves before. */
  holdUntil(work: Promise<unknown>): void;
}

/**
 * Describes a request's changes for the audit log. An empty list writes no entry.
 * It runs in one piece, and before the caller's rights are checked, so it must not search the image.
 */
export type ChangesOf<Request> = (request: Request, image: MetadataImage) => readonly string[];

/**
 * Every class counts its processing time against `request_percentage`.
 * - `produce`: also counts the request's bytes.
 * - `fetch`: also counts the response's bytes, and waits before it reads.
 * - `time`: delays the response while the caller exceeds `request_percentage`.
 * - `exempt`: is never delayed. Logins and the requests that keep a group member alive use it.
 */
export type QuotaClass = "produce" | "fetch" | "time" | "exempt";

/**
 * Says that a request's entries are independent. The handler then gets a long request in slices, and
 * each slice is authorized and audited as a request of its own.
 */
export interface Slicing<Request> {
  readonly lists: readonly SlicedList<Request>[];
  /**
   * A slice starts without waiting for the response to the one before, because entries wait for
   * replicas. Otherwise the request's `timeoutMs` also limits all slices together.
   */
  readonly overlaps?: boolean;
}

export interface Operation<Request, Response, Context = Call, Services = unknown> {
  readonly authorize: Authorization<Request>;
  /** `"none"`: the operation changes nothing but records, offsets and group membership. */
  readonly audit: ChangesOf<Request> | "none";
  /** Replaces the texts of `audit` if the handler responds. Use it if only the response names the changes. */
  readonly auditResponse?: (response: Response, request: Request) => readonly string[];
  readonly quota: QuotaClass;
  /**
   * Throws if the whole request is invalid, such as by a repeat that no slice would show. It runs
   * after `authorize`, and for a long request in another turn than the handler.
   */
  readonly check?: (request: Request, access: Access) => void;
  /** Without it the request is atomic: the handler gets all of it, in a turn of its own if it is long. */
  readonly sliced?: Slicing<Request>;
  /** Decodes nothing and sends nothing. A thrown MillraceError becomes the response's error. */
  readonly handle: (
    broker: Services,
    request: Request,
    call: Context,
  ) => Response | Promise<Response>;
}

const noBytes = new Uint8Array(0);
const ignore = (): void => {};

/** Returns the call for a request whose bytes no connection counts, such as an HTTP request. */
export function createCall(
  { runtime }: Needs<"runtime">,
  caller: Caller,
  records: Uint8Array = noBytes,
): Omit<Call, "access"> {
  const startedAtMs = runtime.clock.monotonicMs();
  return {
    caller,
    startedAtMs,
    records,
    releaseRecords: undefined,
    releaseRequest: ignore,
    holdUntil: ignore,
  };
}
