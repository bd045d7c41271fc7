// A request that came and is not answered yet.

export interface Received {
  message: Uint8Array;
  /** The bytes that it counts against the budgets. */
  countedBytes: number;
  /** As in `ConnectionEvents.onMessage`. */
  letGo: (() => void) | undefined;
  /** It fits into the broker's budget. */
  readonly fits: boolean;
  /** When it came, by the monotonic clock. */
  readonly atMs: number;
}
