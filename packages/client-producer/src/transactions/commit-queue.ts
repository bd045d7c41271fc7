// Decides which transactions are committed together. Only those with the same topics and the same
// options are, so a topic that is missing, forbidden or offline delays no transaction without it.

import { onAbort } from "@millrace/client-core";
import type { Timer } from "@millrace/runtime";
import { CONCURRENT_COMMITS_MAX } from "./commit-semaphore.js";
import { hasExpectation, WrittenKeys } from "./key-appends.js";
import {
  bytesOf,
  type CommitServices,
  type Committed,
  commitAlone,
  commitTogether,
  type Member,
  type Prepared,
  rejectIfAborted,
  SHARED_COMMIT_TIMEOUT_MS,
} from "./shared-commit.js";
import { SharingWindow } from "./sharing-window.js";

/** With this many commits under way, the next one waits until one ends, or for `LINGER_MS`. */
const EAGER_COMMITS = 2;
const LINGER_MS = 10;
/** A larger transaction gains little from sharing, and would be costly to send twice. */
const MEMBER_BYTES_MAX = 64 * 1024;
/** How long nothing is shared after a failure that no member has caused, because it may last. */
const SUSPENSION_MS = { refused: 1_000, overdue: 10_000 } as const;

/** Transactions with the same key may share a commit. Returns undefined for one that must not. */
function sharingKey({ bytes, options, records }: Prepared): string | undefined {
  if (bytes > MEMBER_BYTES_MAX || options.timeoutMs <= SHARED_COMMIT_TIMEOUT_MS) {
    return undefined;
  }
  const targets = new Set<string>();
  for (const { expect, recordId, schedule, topic } of records) {
    if (expect !== undefined) {
      // A conflict rolls back all members, so transactions without conditions stay apart.
      targets.add(`${topic} conditional`);
    }
    if (schedule !== undefined && recordId !== undefined) {
      // Its outcome comes after the commit, and can wait for the transactions of other clients.
      return undefined;
    }
    targets.add(schedule === undefined ? topic : `${topic} delayed`);
  }
  const { compression, isIdleTimeout, timeoutMs } = options;
  return `${isIdleTimeout ? "default" : timeoutMs},${compression},${[...targets].sort().join()}`;
}

interface SharingServices extends CommitServices {
  readonly window: SharingWindow;
}

export class CommitQueue {
  readonly #services: SharingServices;
  readonly #groups = new Map<string, SharingGroup>();

  constructor(services: CommitServices) {
    this.#services = { ...services, window: new SharingWindow(services.clock) };
  }

  /** @throws MillraceError as `TransactionStore.store` */
  commit(transaction: Prepared): Promise<Committed> {
    return new Promise((resolve, reject) => {
      const member: Member = { ...transaction, resolve, reject };
      if (rejectIfAborted(member)) {
        return;
      }
      const key = sharingKey(member);
      if (key === undefined) {
        void commitAlone(member, this.#services);
        return;
      }
      const group =
        this.#groups.get(key) ?? new SharingGroup(this.#services, () => this.#groups.delete(key));
      this.#groups.set(key, group);
      group.add(member);
    });
  }
}

/** The transactions of one sharing key. */
class SharingGroup {
  readonly #services: SharingServices;
  readonly #onIdle: () => void;
  /** In the order of arrival, each with the function that stops listening to its signal. */
  readonly #waiting = new Map<Member, () => void>();
  #running = 0;
  #isStarting = false;
  #linger: Timer | undefined;
  #suspension: Timer | undefined;

  constructor(services: SharingServices, onIdle: () => void) {
    this.#services = services;
    this.#onIdle = onIdle;
  }

  add(member: Member): void {
    const stopListening = onAbort(member.options.signal, () => {
      this.#waiting.delete(member);
      rejectIfAborted(member);
    });
    this.#waiting.set(member, stopListening);
    this.#plan();
  }

  #plan(): void {
    const { clock } = this.#services;
    if (this.#isStarting || this.#running >= CONCURRENT_COMMITS_MAX) {
      return;
    }
    if (this.#waiting.size === 0) {
      this.#stopLingering();
      if (this.#running === 0 && this.#suspension === undefined) {
        this.#onIdle();
      }
    } else if (this.#running >= EAGER_COMMITS && this.#suspension === undefined) {
      this.#linger ??= clock.setTimer(LINGER_MS, this.#start, { keepsAlive: true });
    } else {
      this.#stopLingering();
      this.#isStarting = true;
      if (this.#running === 0) {
        // A lone transaction does not wait, but those that began together still meet.
        void Promise.resolve().then(this.#start);
      } else {
        clock.defer(this.#start);
      }
    }
  }

  readonly #start = (): void => {
    this.#stopLingering();
    this.#isStarting = false;
    // The rest of a burst stays here, where it can still share a later commit.
    while (this.#waiting.size > 0 && this.#running < CONCURRENT_COMMITS_MAX) {
      void this.#commit(this.#takeNext());
    }
    this.#plan();
  };

  /** Takes the oldest transaction, and as many of the next ones as may share its commit. */
  #takeNext(): Member[] {
    const members: Member[] = [];
    let freeBytes = this.#suspension === undefined ? this.#services.window.freeBytes : 0;
    const keys = new WrittenKeys();
    for (const [member, stopListening] of this.#waiting) {
      freeBytes -= member.bytes;
      const mayShare = !member.records.some(hasExpectation) || keys.admit(member.records);
      if ((freeBytes < 0 || !mayShare) && members.length > 0) {
        break;
      }
      stopListening();
      this.#waiting.delete(member);
      members.push(member);
    }
    return members;
  }

  async #commit(members: readonly Member[]): Promise<void> {
    const leaveWindow = this.#services.window.enter(bytesOf(members), members.length > 1);
    this.#running += 1;
    const outcome = await commitTogether(members, this.#services);
    this.#running -= 1;
    leaveWindow(outcome);
    if (outcome !== "settled") {
      this.#suspension ??= this.#services.clock.setTimer(SUSPENSION_MS[outcome], () => {
        this.#suspension = undefined;
        this.#plan();
      });
    }
    this.#plan();
  }

  #stopLingering(): void {
    this.#linger?.cancel();
    this.#linger = undefined;
  }
}
