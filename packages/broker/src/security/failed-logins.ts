// How often a password may be guessed. Counts failures by address, and by address and user. It
// never counts by user alone, or any client could lock a user out. Many may share an address, and
// one of them may guess: who has logged in from there before is not blocked for it. Pure.

import { setNewest } from "../util/set-newest.js";

const WINDOW_MS = 60_000;
/**
 * The failures allowed per minute for one user from one address, and for all users from it, who may
 * be many behind one proxy.
 */
const PER_USER_MAX = 10;
const PER_ADDRESS_MAX = 100;
/** This long a user who has logged in from an address is known there. */
const KNOWN_MS = 24 * 3_600_000;
/** Beyond it the oldest are forgotten. */
const ENTRIES_MAX = 20_000;

interface Entry {
  readonly sinceMs: number;
  readonly count: number;
}

export class FailedLogins {
  readonly #entries = new Map<string, Entry>();
  /** When users last logged in from an address. */
  readonly #known = new Map<string, number>();

  /** Whether this one may not even try now. `nowMs`: the monotonic clock. */
  isBlocked(address: string, username: string, nowMs: number): boolean {
    const knownSinceMs = this.#known.get(`${address} ${username}`) ?? Number.NEGATIVE_INFINITY;
    return (
      this.isUserBlocked(address, username, nowMs) ||
      (this.#countOf(address, nowMs) >= PER_ADDRESS_MAX && nowMs - knownSinceMs >= KNOWN_MS)
    );
  }

  /** As `isBlocked`, whatever happened to other users at that address. */
  isUserBlocked(address: string, username: string, nowMs: number): boolean {
    return this.#countOf(`${address} ${username}`, nowMs) >= PER_USER_MAX;
  }

  add(address: string, username: string, nowMs: number): void {
    for (const key of [address, `${address} ${username}`]) {
      const count = this.#countOf(key, nowMs);
      const sinceMs = count === 0 ? nowMs : (this.#entries.get(key)?.sinceMs ?? nowMs);
      const value = { sinceMs, count: count + 1 };
      setNewest(this.#entries, { key, value, max: ENTRIES_MAX });
    }
  }

  /** The user has logged in. */
  remember(address: string, username: string, nowMs: number): void {
    setNewest(this.#known, { key: `${address} ${username}`, value: nowMs, max: ENTRIES_MAX });
  }

  #countOf(key: string, nowMs: number): number {
    const entry = this.#entries.get(key);
    return entry === undefined || nowMs - entry.sinceMs >= WINDOW_MS ? 0 : entry.count;
  }
}
