// The arguments that a protocol's adapter passes to `execute` for one request.

import type { Call } from "./operation.js";

export interface Exchange<Request, Response, Reply, Context extends Call = Call> {
  /** The operation's name in the audit log and in error messages. */
  readonly name: string;
  readonly request: Request;
  readonly call: Omit<Context, "access">;
  /** The request has many entries, so its checks and its handler get turns of their own. */
  readonly isLong?: boolean;
  /** Converts the operation's response to the protocol's reply. */
  readonly encode: (response: Response) => Reply | Promise<Reply>;
  /** Returns the bytes that the reply to a fetch counts against the quota. */
  readonly sizeOf: (reply: Reply) => number;
  /** Converts an error to a reply. Without it `execute` throws, or rejects. */
  readonly refuse?: (error: unknown) => Reply | Promise<Reply>;
  /**
   * For a protocol whose errors belong to entries. Returns a function that answers a slice with the
   * error, so that the slices before a failed one keep their own answers.
   */
  readonly refuseSlices?: (error: unknown) => (slice: never) => unknown;
  /** The bytes that a produce request counts against the quota; by default, its records. */
  readonly requestBytes?: number;
  /** The caller's later requests are answered after this one, so its delays must be short. */
  readonly isInOrder?: boolean;
  /**
   * For a protocol that announces throttling instead of delaying the reply (KIP-219). Returns the
   * reply with the throttle time. The caller's next request must wait for `pause`.
   */
  readonly announce?: (
    reply: Reply,
    throttleMs: number,
    pause?: Promise<unknown>,
  ) => Reply | Promise<Reply>;
  /** The reply precedes the write, so the request's bytes stay counted during a delay. */
  readonly isAnsweredEarly?: boolean;
}
