// Stores the transactions of several callers, its members, as one transaction of the brokers. If that
// is certainly rolled back, each member is stored alone, and so gets its own result.

import { AbortSource, abortedError, linkSignals } from "@millrace/client-core";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, Clock, Timer } from "@millrace/runtime";
import type { TakenRecord } from "../intake/taken-record.js";
import type { OnDuplicate } from "./transaction-duplicates.js";
import { nothingCommitted, type StoreOptions, type TransactionStore } from "./transaction-store.js";
import type { Turns } from "./turns.js";

/** A shared transaction is rolled back if its records are not stored within this time. */
export const SHARED_MS_MAX = 1_000;

/** A transaction whose callback has returned. */
export interface Prepared {
  readonly records: readonly TakenRecord[];
  readonly bytes: number;
  readonly options: StoreOptions;
}

export interface Member extends Prepared {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export interface CommitServices {
  readonly clock: Clock;
  readonly store: Pick<TransactionStore, "store">;
  readonly turns: Turns;
}

/** Either all members have their results, or they are being stored alone for this reason. */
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

/** Settles the member, and never rejects. */
export function commitAlone(member: Member, { store, turns }: CommitServices): Promise<void> {
  const { bytes, options, records, reject, resolve } = member;
  return turns
    .take(bytes, options.signal, () => store.store(records, options))
    .then(resolve, reject);
}

/** Never rejects. @param given members with the same timeout, the oldest first */
export async function commitTogether(
  given: readonly Member[],
  services: CommitServices,
): Promise<SharedOutcome> {
  const limit = new TimeLimit(services.clock);
  let members = given;
  try {
    while (members.length > 1) {
      const failure = await attempt(members, limit, services);
      if (failure === undefined || isFinal(failure.error, members[0] as Member, limit)) {
        settleAll(members, failure);
        return "settled";
      }
      const remaining = members.filter((member) => !rejectIfAborted(member));
      if (limit.signal.aborted || remaining.length === members.length) {
        void Promise.all(remaining.map((member) => commitAlone(member, services)));
        return limit.signal.aborted ? "overdue" : "refused";
      }
      // A signal was the cause, so the others can still share.
      members = remaining;
    }
  } finally {
    limit.cancel();
  }
  await Promise.all(members.map((member) => commitAlone(member, services)));
  return "settled";
}

interface Failure {
  readonly error: unknown;
}

async function attempt(
  members: readonly Member[],
  limit: TimeLimit,
  { store, turns }: CommitServices,
): Promise<Failure | undefined> {
  const { signal, unlink } = linkSignals([limit.signal, ...members.map((it) => it.options.signal)]);
  const { options } = members[0] as Member;
  const records = members.flatMap((member) => member.records);
  try {
    await turns.take(bytesOf(members), signal, () => {
      limit.start();
      const onDuplicate = toOwners(members);
      return store.store(records, { ...options, signal, onDuplicate, isShared: true });
    });
    return undefined;
  } catch (error) {
    return { error };
  } finally {
    unlink();
  }
}

function settleAll(members: readonly Member[], failure: Failure | undefined): void {
  for (const { reject, resolve } of members) {
    if (failure === undefined) {
      resolve();
    } else {
      reject(failure.error);
    }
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

/** Aborts its signal `SHARED_MS_MAX` after the first attempt has got its turn. */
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
    this.#startMs ??= this.#clock.monotonicMs();
    this.#timer ??= this.#clock.setTimer(SHARED_MS_MAX, () =>
      this.#source.abort(new MillraceError("TRANSACTION_ABORTABLE")),
    );
  }

  cancel(): void {
    this.#timer?.cancel();
  }
}
