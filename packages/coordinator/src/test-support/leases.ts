// A small state machine that uses everything a shard offers: named leases, held for as long as
// their holder renews them.

import { decodeCbor, encodeCbor, type Offset } from "@millrace/protocol";
import type { Decision, StateMachine, Store, StoreMap, TimerChange } from "../index.js";

export const SESSION_MS = 30_000;

/** `offset`: of the record that made it so. */
export interface Lease {
  readonly holder: string | null;
  readonly offset: Offset;
}

export interface LeaseState {
  readonly leases: StoreMap<string, Lease>;
  /** Volatile: when the holder was last heard, by the monotonic clock. */
  readonly renewals: StoreMap<string, number>;
}

export type LeaseCommand =
  | {
      readonly kind: "acquire";
      readonly name: string;
      readonly holder: string;
      readonly waitMs: number;
    }
  | { readonly kind: "renew" | "release"; readonly name: string; readonly holder: string }
  | { readonly kind: "look"; readonly name: string }
  | { readonly kind: "clear"; readonly name: string }
  | { readonly kind: "expire"; readonly name: string };

export type LeaseRecord =
  | { readonly kind: "lease"; readonly name: string; readonly holder: string | null }
  | { readonly kind: "renewal"; readonly name: string; readonly atMs: number };

export type LeaseResponse = Lease;
type LeaseDecision = Decision<LeaseResponse, LeaseRecord, LeaseCommand>;

const free: Lease = { holder: null, offset: -1 };

const session = (name: string, fromMs: number): TimerChange<LeaseCommand> => ({
  timer: `session/${name}`,
  atMs: fromMs + SESSION_MS,
  command: { kind: "expire", name },
});

export const leaseMachine: StateMachine<LeaseState, LeaseCommand, LeaseResponse, LeaseRecord> = {
  notLeader: "NOT_COORDINATOR",

  codec: {
    encode(record) {
      if (record.kind !== "lease") {
        throw new Error("renewals are volatile");
      }
      const value = record.holder === null ? null : encodeCbor([record.holder]);
      return { key: encodeCbor(["lease", record.name]), value };
    },
    decode(key, value) {
      const [kind, name] = decodeCbor(key ?? new Uint8Array()) as [string, string];
      if (kind !== "lease") {
        return undefined;
      }
      const holder = value === null ? null : (decodeCbor(value) as [string])[0];
      return { kind, name, holder };
    },
  },

  create: (store: Store) => ({ leases: store.map("leases"), renewals: store.map("renewals") }),

  decide({ leases }, command, at): LeaseDecision {
    const { name } = command;
    const lease = leases.get(name) ?? free;
    if (command.kind === "look") {
      return { answer: lease };
    }
    if (command.kind === "clear") {
      const records = [...leases.keys()].map(
        (each) => ({ kind: "lease", name: each, holder: null }) as const,
      );
      return { answer: lease, records, isDivisible: true };
    }
    if (command.kind === "expire") {
      return { answer: lease, records: [{ kind: "lease", name, holder: null }] };
    }
    if (command.kind === "acquire") {
      const untilMs = at.submittedMs + command.waitMs;
      if (lease.holder === null) {
        return {
          answer: lease,
          records: [{ kind: "lease", name, holder: command.holder }],
          timers: [session(name, at.monotonicMs)],
        };
      }
      return at.monotonicMs < untilMs
        ? { waitFor: leases.changeOf(name), untilMs }
        : { error: "REQUEST_TIMED_OUT", message: `${lease.holder} still holds ${name}` };
    }
    if (lease.holder !== command.holder) {
      return { error: "INVALID_REQUEST", message: `${command.holder} does not hold ${name}` };
    }
    return command.kind === "renew"
      ? {
          answer: lease,
          volatile: [{ kind: "renewal", name, atMs: at.monotonicMs }],
          timers: [session(name, at.monotonicMs)],
        }
      : {
          answer: lease,
          records: [{ kind: "lease", name, holder: null }],
          timers: [{ timer: `session/${name}`, atMs: null }],
          mayUseReserve: true,
        };
  },

  apply({ leases, renewals }, record, { offset }) {
    if (record.kind === "renewal") {
      renewals.set(record.name, record.atMs);
    } else {
      leases.set(record.name, { holder: record.holder, offset });
    }
  },

  lead: ({ leases }, at) => ({
    answer: undefined,
    timers: [...leases]
      .filter(([, { holder }]) => holder !== null)
      .map(([name]) => session(name, at.monotonicMs)),
  }),
};
