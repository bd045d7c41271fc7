// Selects the logins that the audit log records, because programs log in constantly and
// unauthenticated clients keep trying. Pure.

import type { User } from "../security/login.js";
import { setNewest } from "../util/set-newest.js";

const DAY_MS = 86_400_000;
const MINUTE_MS = 60_000;
/** Beyond it the oldest are forgotten, and noted once more. */
const KNOWN_MAX = 10_000;

/** Selects the first login of a day for each user and address. `nowMs`: the monotonic clock. */
export class DailyLogins {
  readonly #sinceMs = new Map<string, number>();

  /** Tokens never are: each visitor of a web page has one. */
  isFirst({ loginName, name }: User, host: string, nowMs: number): boolean {
    const key = `${host} ${name}`;
    const isKnown = nowMs - (this.#sinceMs.get(key) ?? Number.NEGATIVE_INFINITY) < DAY_MS;
    if (isKnown || loginName !== name) {
      return false;
    }
    setNewest(this.#sinceMs, { key, value: nowMs, max: KNOWN_MAX });
    return true;
  }
}

/** At most this many of something in a minute. */
export class MinuteLimit {
  readonly #max: number;
  #beganMs = Number.NEGATIVE_INFINITY;
  #count = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Counts one more, and returns whether it is too many. */
  isExceeded(nowMs: number): boolean {
    if (nowMs - this.#beganMs >= MINUTE_MS) {
      this.#beganMs = nowMs;
      this.#count = 0;
    }
    this.#count += 1;
    return this.#count > this.#max;
  }
}
