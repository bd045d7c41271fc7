// Bounds the waits of requests by key. A waiting request holds a credit of its connection, which other
// requests need. So a crowd waits only for an obstacle that is new. After that its requests get
// `KEY_PENDING` at once, and their clients wait and repeat them.

import { type BatchHeader, isMillraceError, MillraceError, type Offset } from "@millrace/protocol";
import type { Needs } from "../../../broker-services.js";
import { within } from "../../../util/within.js";
import type { LeaderLog } from "./leader-log.js";

/** Any number of requests may wait for a transaction or an index until it has taken this long. */
const GRACE_MS = 250;
/** The part of a connection's credits that longer waits can take. */
const LONG_WAITS_SHARE = 0.25;
/** A look-up always gets this long, because the finished part of the index may answer it. */
const LOOK_UP_MS_MIN = 20;
/** A look-up stays in memory until its index is built, even if its request has ended. */
const WAITING_LOOK_UPS_MAX = 10_000;

/** A broker's waits for open transactions. */
export class TransactionWaits {
  readonly #broker: Needs<"config">;
  #longWaits = 0;

  constructor(broker: Needs<"config">) {
    this.#broker = broker;
  }

  /** @throws MillraceError `KEY_PENDING` */
  async whenEnded(log: LeaderLog, header: BatchHeader, timeoutMs: number): Promise<void> {
    const credits = this.#broker.config["connection.max.in.flight.requests"];
    if (this.#longWaits + 1 > credits * LONG_WAITS_SHARE) {
      const sinceMs = log.openTransactions.get(header.producerId)?.sinceMs ?? 0;
      const graceMs = GRACE_MS - Math.abs(log.runtime.clock.nowMs() - sinceMs);
      return await log.whenEnded(header, Math.max(0, Math.min(timeoutMs, graceMs)));
    }
    this.#longWaits += 1;
    try {
      await log.whenEnded(header, timeoutMs);
    } finally {
      this.#longWaits -= 1;
    }
  }
}

const indexPending = (): MillraceError =>
  new MillraceError("KEY_PENDING", "the leader is building the topic's key index");

/**
 * Runs a look-up that may need the index from the offset `from` on.
 * @throws MillraceError `KEY_PENDING`
 */
export async function askIndex<T>(
  log: LeaderLog,
  { from, timeoutMs }: { readonly from: Offset; readonly timeoutMs: number },
  lookUp: () => Promise<T>,
): Promise<T> {
  const { partition, runtime } = log;
  const isBuilt = partition.names.index.coveredTo(from) >= partition.log.logEndOffset;
  try {
    return await (isBuilt ? within(runtime.clock, timeoutMs, lookUp()) : duringBuild(log, lookUp));
  } catch (error) {
    throw isMillraceError(error) && error.code === "REQUEST_TIMED_OUT" ? indexPending() : error;
  }
}

function duringBuild<T>(
  { partition, runtime: { clock } }: LeaderLog,
  lookUp: () => Promise<T>,
): Promise<T> {
  partition.reads.waitingLookUps ??= new Set();
  const waiting = partition.reads.waitingLookUps;
  if (waiting.size >= WAITING_LOOK_UPS_MAX) {
    throw indexPending();
  }
  const own = { sinceMs: clock.monotonicMs() };
  const [oldest = own] = waiting.add(own);
  const graceMs = Math.max(LOOK_UP_MS_MIN, GRACE_MS - (own.sinceMs - oldest.sinceMs));
  return within(
    clock,
    graceMs,
    lookUp().finally(() => waiting.delete(own)),
  );
}
