// How much each client may ask of this broker. Usage is counted afterwards; a client over its quota
// waits until its average is within it (KIP-13), and loses nothing. While the cluster has no
// quotas, nothing is counted.

import {
  ANONYMOUS,
  type ClusterMetadata,
  EACH,
  parseQuotas,
  type Quota,
  type StoredQuotas,
  storedQuotas,
} from "@millrace/controller";
import { MillraceError, type QuotaKey } from "@millrace/protocol";
import type { Clock, Timer } from "@millrace/runtime";

/** After a pause a client may use at once what it may use in this time. */
const BURST_MS = 1_000;
/**
 * Clients give up a request after 30 seconds: none waits longer than this for its quota, besides
 * `HELD_MAX_MS`.
 */
const WAIT_MAX_MS = 10_000;
/** How long records wait at most before they are written. */
const HELD_MAX_MS = 15_000;
/** The maximum throttle time; usage beyond it is forgotten. */
const OWED_MAX_MS = 60_000;
/** The maximum unwritten bytes of all clients that are far beyond their quotas. */
const HELD_BYTES_MAX = 32 * 1024 * 1024;
/**
 * A response to a throttled consumer has at most what it may read in this time, so that many of its
 * clients can take turns.
 */
const ANSWER_MS = 100;
/** With more clients than this it is worth looking for those that are gone. */
const CLIENTS_KEPT = 1_000;
/** Clients with a line of their own in the metrics; others share one, without names. */
const LABELS_MAX = 20;
const OTHERS = "";

/** Limits that all connections of a user or client share. */
type Rate = "producer_byte_rate" | "consumer_byte_rate" | "request_percentage";

/** The clients that share a quota; an empty string matches any. */
interface QuotaScope {
  readonly user: string;
  readonly clientId: string;
}

/**
 * One limit of a user or client. The more it uses at once, the further in the future is the time
 * that it has paid for.
 */
class Meter {
  readonly scope: QuotaScope;
  readonly perSecond: number;
  #paidUntilMs = Number.NEGATIVE_INFINITY;

  constructor(scope: QuotaScope, perSecond: number) {
    this.scope = scope;
    this.perSecond = perSecond;
  }

  use(amount: number, nowMs: number): void {
    const paidUntilMs = Math.max(this.#paidUntilMs, nowMs - BURST_MS);
    this.#paidUntilMs = Math.min(
      paidUntilMs + (amount / this.perSecond) * 1_000,
      nowMs + OWED_MAX_MS,
    );
  }

  waitMs(nowMs: number): number {
    return this.#paidUntilMs - nowMs;
  }

  /** A new one would be the same. */
  isForgettable(nowMs: number): boolean {
    return this.waitMs(nowMs) <= -BURST_MS;
  }
}

/** The time limit of a throttled wait. */
export interface WaitLimit {
  readonly maxMs?: number;
  /** So much may be left to pay. */
  readonly mayOweMs?: number;
  /** Registers a callback that cancels the wait. Returns the unsubscribe function. */
  readonly onCancel?: (end: () => void) => () => void;
}

/** The quotas that apply to one client; undefined for none. */
export type Allowance = { readonly [R in Rate]: Meter | undefined } & {
  /** The bytes per second that each of its connections may write and read. */
  readonly each: (QuotaScope & { readonly limit: number }) | undefined;
};

const unlimited: Allowance = {
  producer_byte_rate: undefined,
  consumer_byte_rate: undefined,
  request_percentage: undefined,
  each: undefined,
};

/** The client at the other end of a connection. */
export interface QuotaClient {
  readonly isNode: boolean;
  readonly clientId: string | null;
  readonly credentials: { readonly user: { readonly name: string } | undefined };
}

const tooMuch = (): MillraceError =>
  new MillraceError(
    "THROTTLING_QUOTA_EXCEEDED",
    "clients have sent much more than their quotas allow: try again later",
  );

const textOf = (user: string | null, clientId: string | null): string =>
  JSON.stringify([user, clientId]);

/** The quotas of one moment. */
class QuotaTable {
  readonly stored: StoredQuotas;
  readonly #limits: ReadonlyMap<string, Quota["limits"]>;
  readonly #meters = new Map<string, Meter>();
  /**
   * By the names of clients: looking for their quotas takes longer than serving a small request.
   */
  readonly #allowances = new Map<string, Allowance>();
  #kept = CLIENTS_KEPT;

  constructor(stored: StoredQuotas) {
    this.stored = stored;
    this.#limits = new Map(
      parseQuotas(stored).map(({ clientId, limits, user }) => [textOf(user, clientId), limits]),
    );
  }

  /**
   * As Kafka chooses it: the user's quota goes before the client id's, and one of its own before
   * one for each.
   */
  find(
    key: QuotaKey,
    user: string,
    clientId: string,
  ): (QuotaScope & { limit: number }) | undefined {
    for (const ofUser of [user, EACH, null]) {
      for (const ofClient of [clientId, EACH, null]) {
        const limit = this.#limits.get(textOf(ofUser, ofClient))?.[key];
        if (limit !== undefined) {
          return {
            limit,
            user: ofUser === null ? "" : user,
            clientId: ofClient === null ? "" : clientId,
          };
        }
      }
    }
    return undefined;
  }

  allowance(user: string, clientId: string, nowMs: number): Allowance {
    const name = textOf(user, clientId);
    const known = this.#allowances.get(name);
    if (known !== undefined) {
      return known;
    }
    if (this.#allowances.size >= this.#kept) {
      this.#forget(nowMs);
    }
    const made = {
      producer_byte_rate: this.#meter("producer_byte_rate", user, clientId),
      consumer_byte_rate: this.#meter("consumer_byte_rate", user, clientId),
      request_percentage: this.#meter("request_percentage", user, clientId),
      each: this.find("connection_byte_rate", user, clientId),
    };
    this.#allowances.set(name, made);
    return made;
  }

  #meter(key: Rate, user: string, clientId: string): Meter | undefined {
    const found = this.find(key, user, clientId);
    if (found === undefined) {
      return undefined;
    }
    const name = key + textOf(found.user, found.clientId);
    // A percentage is one of a second's milliseconds.
    const perSecond = key === "request_percentage" ? found.limit * 10 : found.limit;
    return this.#meters.getOrInsertComputed(name, () => new Meter(found, perSecond));
  }

  /** Clients call themselves what they like, each time something else. */
  #forget(nowMs: number): void {
    this.#allowances.clear();
    for (const [name, meter] of this.#meters) {
      if (meter.isForgettable(nowMs)) {
        this.#meters.delete(name);
      }
    }
    this.#kept = Math.max(CLIENTS_KEPT, 2 * this.#meters.size);
  }
}

export class Quotas {
  readonly #clock: Pick<Clock, "monotonicMs" | "setTimer">;
  readonly #controller: Pick<ClusterMetadata, "image">;
  readonly #waiting = new Map<() => void, Timer>();
  /** By connection: resolves when its last request that was held back may write. */
  readonly #held = new WeakMap<QuotaClient, Promise<void>>();
  #heldBytes = 0;
  readonly #ofConnections = new WeakMap<QuotaClient, Meter>();
  #table: QuotaTable | undefined;
  #isClosed = false;
  /** How long clients had to wait, by who shares the limit. */
  readonly waits = new Map<string, QuotaScope & { ms: number }>([
    [OTHERS, { user: "", clientId: "", ms: 0 }],
  ]);

  constructor(
    clock: Pick<Clock, "monotonicMs" | "setTimer">,
    controller: Pick<ClusterMetadata, "image">,
  ) {
    this.#clock = clock;
    this.#controller = controller;
  }

  /** Undefined: nothing limits the client. */
  of(client: QuotaClient): Allowance | undefined {
    const table = this.#current();
    if (table === undefined || client.isNode) {
      // The last quota is gone, and something still waits for it: what comes now must not overtake
      // that.
      return this.#held.has(client) ? unlimited : undefined;
    }
    const user = client.credentials.user?.name ?? ANONYMOUS;
    return table.allowance(user, client.clientId ?? "", this.#clock.monotonicMs());
  }

  /** Returns the meter of the connection's own quota. */
  ofConnection(client: QuotaClient): Meter | undefined {
    const each = this.of(client)?.each;
    const known = this.#ofConnections.get(client);
    if (each === undefined || known?.perSecond === each.limit) {
      return each && known;
    }
    const made = new Meter(each, each.limit);
    this.#ofConnections.set(client, made);
    return made;
  }

  /** How many connections this user may have here. */
  maxConnections(user: string): number {
    return this.#current()?.find("max_connections", user, "")?.limit ?? Number.POSITIVE_INFINITY;
  }

  /** The most that one answer with records should have for the client. */
  maxAnswerBytes(client: QuotaClient): number {
    return Math.ceil((this.bytesPerSecond(client, "consumer_byte_rate") * ANSWER_MS) / 1_000);
  }

  /** Returns the rate at which one connection of the client may read or write; infinite without a quota. */
  bytesPerSecond(client: QuotaClient, rate: Exclude<Rate, "request_percentage">): number {
    const { [rate]: shared, each } = this.of(client) ?? {};
    return Math.min(
      shared?.perSecond ?? Number.POSITIVE_INFINITY,
      each?.limit ?? Number.POSITIVE_INFINITY,
    );
  }

  /** Returns the time for which a client should send nothing, at most that of one wait. */
  throttleMs(meters: readonly (Meter | undefined)[]): number {
    const nowMs = this.#clock.monotonicMs();
    const owedMs = Math.max(0, ...meters.map((meter) => meter?.waitMs(nowMs) ?? 0));
    return Math.ceil(Math.min(owedMs, WAIT_MAX_MS));
  }

  /**
   * Undefined: it need not wait. Resolves early, with false, after `maxMs` or when `onCancel`'s
   * callback is called.
   */
  wait(
    meters: readonly (Meter | undefined)[],
    { maxMs = WAIT_MAX_MS, mayOweMs = 0, onCancel }: WaitLimit = {},
  ): Promise<boolean> | undefined {
    const nowMs = this.#clock.monotonicMs();
    let longest: Meter | undefined;
    for (const meter of meters) {
      if ((meter?.waitMs(nowMs) ?? 0) > (longest?.waitMs(nowMs) ?? mayOweMs)) {
        longest = meter;
      }
    }
    if (longest === undefined || this.#isClosed) {
      return undefined;
    }
    const neededMs = longest.waitMs(nowMs) - mayOweMs;
    const { scope } = longest;
    return new Promise((resolve) => {
      const end = (): void => {
        this.#waiting.get(end)?.cancel();
        this.#waiting.delete(end);
        leave?.();
        const waitedMs = this.#clock.monotonicMs() - nowMs;
        this.#note(scope, waitedMs);
        resolve(waitedMs >= neededMs);
      };
      this.#waiting.set(end, this.#clock.setTimer(Math.min(neededMs, maxMs), end));
      const leave = onCancel?.(end);
    });
  }

  /**
   * Before records are written: counts them. A client whose throttle time exceeds the response's
   * maximum delay waits here first, so that disconnecting does not evade the quota. Resolves in the
   * order of a connection's requests. Undefined: they may be written at once.
   * @throws MillraceError (also as a rejection) `THROTTLING_QUOTA_EXCEEDED`: nothing was written,
   *   because too much is held back already, or those who share the quota have sent more than it
   *   pays for in time
   */
  holdBack(
    client: QuotaClient,
    meters: readonly (Meter | undefined)[],
    bytes: number,
  ): Promise<void> | undefined {
    const nowMs = this.#clock.monotonicMs();
    const before = this.#held.get(client);
    const owedMs = Math.max(0, ...meters.map((meter) => meter?.waitMs(nowMs) ?? 0));
    const isTooMuch = owedMs > WAIT_MAX_MS + HELD_MAX_MS;
    const mustWait = before !== undefined || owedMs > WAIT_MAX_MS;
    if (mustWait && this.#heldBytes > 0 && this.#heldBytes + bytes > HELD_BYTES_MAX) {
      throw tooMuch();
    }
    // A refusal is delayed, or the client would retry immediately.
    const maxMs = isTooMuch ? WAIT_MAX_MS : HELD_MAX_MS;
    const paid = this.wait(meters, { mayOweMs: WAIT_MAX_MS, maxMs });
    if (!isTooMuch) {
      // Already now, so that requests at the same time wait for each other, also when their clients
      // hang up.
      for (const meter of meters) {
        meter?.use(bytes, nowMs);
      }
    }
    if (!mustWait) {
      return undefined;
    }
    this.#heldBytes += bytes;
    const turn: Promise<void> = Promise.all([before, paid])
      .then(() => {
        if (isTooMuch && !this.#isClosed) {
          throw tooMuch();
        }
      })
      .finally(() => {
        this.#heldBytes -= bytes;
        if (this.#held.get(client) === turn) {
          this.#held.delete(client);
        }
      });
    this.#held.set(client, turn);
    return turn;
  }

  /** Ends all waits, because the broker is stopping. */
  close(): void {
    this.#isClosed = true;
    for (const end of [...this.#waiting.keys()]) {
      end();
    }
  }

  #current(): QuotaTable | undefined {
    const stored = storedQuotas(this.#controller.image);
    if (stored !== this.#table?.stored) {
      this.#table = stored && new QuotaTable(stored);
    }
    return this.#table;
  }

  #note(scope: QuotaScope, ms: number): void {
    const name = textOf(scope.user, scope.clientId);
    const isFull = this.waits.size > LABELS_MAX && !this.waits.has(name);
    const key = isFull ? OTHERS : name;
    const entry = this.waits.get(key) ?? { ...scope, ms: 0 };
    entry.ms += ms;
    this.waits.set(key, entry);
  }
}
