// Log lines about connections, few enough to read: a broker that is down for an hour makes one line
// every ten seconds, not one per attempt and client, and each counts the suppressed ones. Those who
// read of trouble also read of its end.

import type { MillraceError } from "@millrace/protocol";
import type { Clock, LogFields, Logger } from "@millrace/runtime";

const WARNING_INTERVAL_MS = 10_000;

/** Lets one event per interval through. Pure. */
export class RateLimit {
  readonly #intervalMs: number;
  #nextAtMs = Number.NEGATIVE_INFINITY;
  #suppressedCount = 0;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /**
   * How many were held back since the last that went through; `undefined` when this one is held
   * back too.
   */
  pass(nowMs: number): number | undefined {
    if (nowMs < this.#nextAtMs) {
      this.#suppressedCount++;
      return undefined;
    }
    const suppressedCount = this.#suppressedCount;
    this.#suppressedCount = 0;
    this.#nextAtMs = nowMs + this.#intervalMs;
    return suppressedCount;
  }
}

/** The connection state that has been logged for one cluster. */
class Told {
  readonly failed = new RateLimit(WARNING_INTERVAL_MS);
  readonly broken = new RateLimit(WARNING_INTERVAL_MS);
  /** The subject of the last warning, until it is resolved. */
  trouble: LogFields | undefined;
}

/** Clusters that are remembered for a log. */
const CLUSTERS_MAX = 100;
const toldBy = new WeakMap<Logger, Map<string, Told>>();

/**
 * The same for all clients of a cluster that write to the same log: each thing is told once,
 * however many clients there are.
 */
function toldAbout(cluster: string, logger: Logger): Told {
  const clusters = toldBy.get(logger) ?? new Map<string, Told>();
  toldBy.set(logger, clusters);
  const told = clusters.get(cluster) ?? new Told();
  clusters.delete(cluster);
  clusters.set(cluster, told);
  for (const oldest of clusters.size > CLUSTERS_MAX ? clusters.keys() : []) {
    clusters.delete(oldest);
    break;
  }
  return told;
}

export class ConnectionLog {
  readonly #logger: Logger;
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #told: Told;

  /** `cluster`: the addresses that the user gave. */
  constructor(logger: Logger, clock: Pick<Clock, "monotonicMs">, cluster: string) {
    this.#logger = logger;
    this.#clock = clock;
    this.#told = toldAbout(cluster, logger);
  }

  opened(fields: LogFields): void {
    const { trouble } = this.#told;
    if (trouble !== undefined && (trouble["nodeId"] ?? fields["nodeId"]) === fields["nodeId"]) {
      this.#told.trouble = undefined;
      this.#logger.info(fields, "connected again");
    } else {
      this.#logger.debug(fields, "connected");
    }
  }

  failed(error: MillraceError, fields: LogFields): void {
    this.#warn(this.#told.failed, { ...fields, error: error.message }, "could not connect");
  }

  broken(error: MillraceError, fields: LogFields): void {
    this.#warn(this.#told.broken, { ...fields, error: error.message }, "connection lost");
  }

  #warn(limit: RateLimit, fields: LogFields, message: string): void {
    const suppressed = limit.pass(this.#clock.monotonicMs());
    if (suppressed !== undefined) {
      this.#told.trouble = fields;
      this.#logger.warn(suppressed === 0 ? fields : { ...fields, suppressed }, message);
    }
  }
}
