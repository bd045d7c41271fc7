// Stores the transactions of several callers, its members, as one transaction of the brokers. If that
// is certainly rolled back, its causes leave, and the other members share the next attempt.
//
// Invariants, each with the fault that it guards against:
//   1. A member is sent again only after a certain rollback, or it could be stored twice (`isFinal`).
//   2. A rollback has a blame for each member. One without a blame would be reported as stored.
//      `afterResult` asserts it.
//   3. The members have the same compression and kind of timeout, because the first member's options
//      apply to all. `attempt` asserts it.

import { AbortSource, abortedError, linkSignals } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, Clock, Timer } from "@millrace/runtime";
import { assertInvariant } from "@millrace/runtime";
import type { TakenRecord } from "../intake/taken-record.js";
import { type Blame, halvesOfSuspects } from "./blame.js";
import type { CommitSemaphore } from "./commit-semaphore.js";
import type { StoreOptions } from "./store-options.js";
import type { OnDuplicate } from "./transaction-duplicates.js";
import { nothingCommitted } from "./transaction-errors.js";
import type { StoreResult, TransactionStore } from "./transaction-store.js";

/** A shared transaction is rolled back if its records are not stored within this time. */
export const SHARED_COMMIT_TIMEOUT_MS = 1_000;

/** A transaction whose callback has returned. */
export interface Prepared {
  readonly records: readonly TakenRecord[];
  readonly bytes: number;
  readonly options: StoreOptions;
}

/** A duplicate has stored nothing, because all its append ids were stored before. */
export type Committed = "stored" | "duplicate";

export interface Member extends Prepared {
  readonly resolve: (outcome: Committed) => void;
  readonly reject: (error: unknown) => void;
}

export interface CommitServices {
  readonly clock: Clock;
  readonly store: Pick<TransactionStore, "store">;
  readonly semaphore: CommitSemaphore;
}

/** Either sharing has worked, or the members are being stored alone for this reason. */
export type SharedOutcome = "settled" | "refused" | "overdue";

export const bytesOf = (members: readonly Member[]): number =>
  members.reduce((sum, { bytes }) => sum + bytes, 0);

/** Returns whether it has rejected the member. Nothing of the member may be committed. */
export function rejectIfAborted({ options: { signal }, reject }: Member): boolean {
  if (signal?.aborted) {
    reject(nothingCommitted(abortedError(signal)));
  }
  return signal?.aborted === true;
}

function settle({ reject, resolve }: Member, blame: Blame | undefined): void {
  if (blame === undefined) {
    resolve("stored");
  } else if (blame.kind === "duplicate") {
    resolve("duplicate");
  } else if (blame.kind === "refused") {
    reject(blame.error);
  }
}

/** Settles the member. Resolves when it has ended or has begun to wait for a partition, and never rejects. */
export function commitAlone(member: Member, { store, semaphore }: CommitServices): Promise<void> {
  const { bytes, options, records, reject } = member;
  return new Promise((onReleased) => {
    const permit = semaphore.create(bytes, options.signal, onReleased);
    permit
      .acquire()
      .then(() => store.store([records], { ...options, permit }))
      .finally(() => permit.release())
      .then((result) => settle(member, "blames" in result ? result.blames[0] : undefined), reject);
  });
}

/** Never rejects. @param given members with the same options, the oldest first */
export async function commitTogether(
  given: readonly Member[],
  services: CommitServices,
): Promise<SharedOutcome> {
  let members = given.filter((member) => !rejectIfAborted(member));
  while (members.length > 1) {
    const limit = new TimeLimit(services.clock);
    try {
      members = afterResult(members, await attempt(members, limit, services), services);
    } catch (error) {
      if (isFinal(error, members[0] as Member, limit)) {
        for (const { reject } of members) {
          reject(error);
        }
        return "settled";
      }
      // If a member's signal was the cause, the others can still share.
      if (limit.signal.aborted || !members.some(({ options }) => options.signal?.aborted)) {
        separate(members, services);
        return limit.signal.aborted ? "overdue" : "refused";
      }
    }
    members = members.filter((member) => !rejectIfAborted(member));
  }
  await Promise.all(members.map((member) => commitAlone(member, services)));
  return "settled";
}

/** Settles the members whose outcome is known, and returns those that share the next attempt. */
function afterResult(
  members: readonly Member[],
  result: StoreResult,
  services: CommitServices,
): Member[] {
  const blames = "blames" in result ? result.blames : [];
  assertInvariant(
    !("blames" in result) || blames.length === members.length,
    "a rollback has a blame for each member",
    blames.length,
  );
  for (const [index, member] of members.entries()) {
    settle(member, blames[index]);
  }
  if (blames.length === 0) {
    return [];
  }
  for (const half of halvesOfSuspects(members, blames)) {
    void commitTogether(half, services);
  }
  return members.filter((_, index) => blames[index]?.kind === "unaffected");
}

/**
 * Stores each member alone. They all start at once, on brokers that have just been slow, and may wait
 * behind their own rollback. So one that then misses the default timeout gets a further attempt.
 */
function separate(members: readonly Member[], services: CommitServices): void {
  for (const member of members.filter((each) => !rejectIfAborted(each))) {
    const reject = (error: unknown): void => {
      const isRolledBack = isMillraceError(error) && error.code === "TRANSACTION_ABORTABLE";
      if (!(isRolledBack && member.options.isIdleTimeout)) {
        member.reject(error);
      } else if (!rejectIfAborted(member)) {
        void commitAlone(member, services);
      }
    };
    void commitAlone({ ...member, reject }, services);
  }
}

async function attempt(
  members: readonly Member[],
  limit: TimeLimit,
  { store, semaphore }: CommitServices,
): Promise<StoreResult> {
  const { options } = members[0] as Member;
  const isAlike = ({ options: own }: Member): boolean =>
    own.compression === options.compression && own.isIdleTimeout === options.isIdleTimeout;
  assertInvariant(members.every(isAlike), "members have the same options", members.length);
  const { signal, unlink } = linkSignals([limit.signal, ...members.map((it) => it.options.signal)]);
  const writes = members.map((member) => member.records);
  const permit = semaphore.create(bytesOf(members), signal);
  try {
    await permit.acquire();
    limit.start();
    const onDuplicate = toOwners(members);
    return await store.store(writes, { ...options, signal, onDuplicate, isShared: true });
  } finally {
    limit.cancel();
    permit.release();
    unlink();
  }
}

/** Records must not be stored again if they may be committed, or their caller's timeout has ended them. */
function isFinal(error: unknown, { options }: Member, { elapsedMs }: TimeLimit): boolean {
  if (!isMillraceError(error) || error.details["definite"] !== true) {
    return true;
  }
  const isLate = !options.isIdleTimeout && elapsedMs >= options.timeoutMs;
  return isLate && error.code === "TRANSACTION_ABORTABLE";
}

/** Reports each duplicate to the member that has sent it. */
function toOwners(members: readonly Member[]): OnDuplicate {
  let owners: Map<TakenRecord, Member> | undefined;
  return (duplicate, record) => {
    owners ??= new Map(members.flatMap((member) => member.records.map((it) => [it, member])));
    owners.get(record)?.options.onDuplicate?.(duplicate, record);
  };
}

/** Aborts its signal `SHARED_COMMIT_TIMEOUT_MS` after the attempt has got its permit. */
class TimeLimit {
  readonly #clock: Clock;
  readonly #source = new AbortSource();
  #startMs: number | undefined;
  #timer: Timer | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get signal(): AbortSignalLike {
    return this.#source.signal;
  }

  get elapsedMs(): number {
    return this.#startMs === undefined ? 0 : this.#clock.monotonicMs() - this.#startMs;
  }

  start(): void {
    this.#startMs = this.#clock.monotonicMs();
    this.#timer = this.#clock.setTimer(SHARED_COMMIT_TIMEOUT_MS, () =>
      this.#source.abort(new MillraceError("TRANSACTION_ABORTABLE")),
    );
  }

  cancel(): void {
    this.#timer?.cancel();
  }
}
