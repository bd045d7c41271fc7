// The calls and the handlers' runs of one seed, as the clients saw them. All times are the simulation's.

import type { JobCounts } from "millrace";
import type { Period } from "./search.js";

export interface Add {
  readonly kind: "add";
  readonly id: string;
  readonly name: string;
  readonly delayMs: number | undefined;
  readonly replaces: boolean;
  readonly isUnique?: boolean;
  readonly duplicate?: boolean;
}

export type Change = "cancel" | "remove" | "retry" | "retryNow";

/** A call with its answer. A result, and the error of a failed job, are the job's name. */
export type Answer =
  | Add
  | { readonly kind: Change; readonly id: string; readonly hasChanged?: boolean }
  | {
      readonly kind: "job" | "result";
      readonly id: string;
      readonly state?: string;
      readonly name?: string | undefined;
    }
  | { readonly kind: "clear"; readonly count?: number }
  | { readonly kind: "counts"; readonly counts?: JobCounts };

export type Call = Answer &
  Period & {
    readonly caller: string;
    /** The call has failed in a way that leaves its effect open. */
    readonly error?: string;
  };

export interface Run extends Period {
  readonly name: string;
  readonly jobId: string;
  readonly outcome: "done" | "failed" | "retrying";
}

export class History {
  readonly calls: Call[] = [];
  /** The calls that were refused, and must have changed nothing. */
  readonly refusals: Call[] = [];
  readonly runs: Run[] = [];
  /** The periods from a fault to the recovery. Calls can fail in them, and work can be late. */
  readonly outages: (Period & { readonly hasWorkers: boolean })[] = [];
  /** The periods from the end of `pause` to the start of `resume`. */
  readonly pauses: Period[] = [];
  /** The faults that show without the model. */
  readonly problems: string[] = [];

  addOutage(period: Period, hasWorkers: boolean): void {
    this.outages.push({ ...period, hasWorkers });
    this.outages.sort((one, other) => one.fromMs - other.fromMs);
  }

  isDisturbed(period: Period): boolean {
    return this.outages.some((outage) => overlap(outage, period));
  }

  mayLoseLocks(period: Period): boolean {
    return this.outages.some((outage) => outage.hasWorkers && overlap(outage, period));
  }

  callsDuring(period: Period): Call[] {
    return this.calls.filter((call) => overlap(call, period));
  }

  /** Returns the time at which the cluster has worked for `durationMs` in one piece. */
  after(startMs: number, durationMs: number): number {
    let fromMs = startMs;
    for (const outage of this.outages) {
      if (overlap(outage, { fromMs, toMs: fromMs + durationMs })) {
        fromMs = outage.toMs;
      }
    }
    return fromMs + durationMs;
  }
}

export const overlap = (one: Period, other: Period): boolean =>
  one.fromMs <= other.toMs && other.fromMs <= one.toMs;

export function describeCall({ caller, fromMs, kind, toMs, ...answer }: Call): string {
  return `${caller}: ${kind} ${JSON.stringify(answer)}`;
}
