// Counts the runs of a queue's jobs, as their handlers see them.
//
// As long as its worker lives, a job starts once for each attempt, its runs do not overlap, and its
// signal does not abort. It ends with a success, or with one dead letter: after a rejection, or after
// all its attempts. A worker's death excuses a repetition of that worker's jobs, and a period of faults
// excuses one of the runs that it meets.
//
// A removed job starts no more, and needs no end. No more jobs of a key run at once than its limit.
// In a prioritized queue, no job starts while a more urgent one with its key waits.

import type { Period } from "./entries.js";
import type { Discrepancy } from "./judge.js";

export type RunOutcome = "succeeded" | "failed" | "rejected";

interface Run {
  readonly worker: string;
  readonly attempt: number;
  /** The job's key, if the queue limits the runs of each key. */
  readonly key?: string | undefined;
  /** The job's priority, if the queue is prioritized. */
  readonly priority?: number | undefined;
  readonly startMs: number;
  endMs: number;
  outcome: RunOutcome | undefined;
  wasAborted: boolean;
}

/** The notes of a handler about its own run. */
export interface RunNotes {
  aborted(): void;
  ended(outcome: RunOutcome): void;
}

export interface QueueEnd {
  /** The queue's `retry.attempts`. */
  readonly attempts: number;
  /** The job of each open dead letter. */
  readonly deadJobs: readonly string[];
  readonly maxRunningPerKey?: number | undefined;
}

/** An outcome may take this long to be stored, so a worker that dies meanwhile can lose it. */
const STORING_MS = 15_000;
/** Without faults, a delivery reaches its worker and an outcome is stored within this time. */
const TRANSIT_MS = 1_000;

export class Runs {
  readonly #nowMs: () => number;
  readonly #byJob = new Map<string, Run[]>();
  readonly #deaths = new Map<string, number>();
  /** When each job's removal was confirmed; infinity if it may have taken effect. */
  readonly #removals = new Map<string, number>();
  readonly #readyAtMs = new Map<string, number>();
  readonly #faults: Period[] = [];
  readonly #forgotten = new Set<string>();

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  get count(): number {
    return [...this.#byJob.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Notes a job whose `add` was acknowledged. */
  added(job: string): void {
    this.#byJob.set(job, this.#byJob.get(job) ?? []);
  }

  /** Notes that a job with a priority is in its topic. */
  ready(job: string): void {
    this.#readyAtMs.set(job, this.#nowMs());
  }

  started(job: string, start: Pick<Run, "attempt" | "key" | "priority" | "worker">): RunNotes {
    const run: Run = {
      ...start,
      startMs: this.#nowMs(),
      endMs: Number.POSITIVE_INFINITY,
      outcome: undefined,
      wasAborted: false,
    };
    this.#byJob.set(job, [...(this.#byJob.get(job) ?? []), run]);
    return {
      aborted: () => {
        run.wasAborted = true;
      },
      ended: (outcome) => {
        run.outcome = outcome;
        run.endMs = this.#nowMs();
      },
    };
  }

  /** Notes that a worker was killed. Its name must not be used again. */
  died(worker: string): void {
    this.#deaths.set(worker, this.#nowMs());
  }

  /** Notes a call of `remove`, and later that it has resolved to true. */
  removed(job: string, { isConfirmed }: { readonly isConfirmed: boolean }): void {
    this.#removals.set(job, isConfirmed ? this.#nowMs() : Number.POSITIVE_INFINITY);
  }

  /** Notes a period in which a worker may lose its locks, or whose outcomes are rolled back. */
  disturbed(period: Period): void {
    this.#faults.push(period);
  }

  /** Stops accounting for a job that an operator may have given up. */
  forget(job: string): void {
    this.#forgotten.add(job);
  }

  /** Call it when the queue has no unfinished job. */
  judge(end: QueueEnd): Discrepancy[] {
    const jobs = [...this.#byJob].filter(([job]) => !this.#forgotten.has(job));
    const perJob = jobs.flatMap(([job, runs]) => {
      const letters = end.deadJobs.filter((dead) => dead === job).length;
      const removedAtMs = this.#removals.get(job);
      const found =
        removedAtMs === undefined
          ? (this.#judgeRuns(runs, end.attempts) ?? this.#judgeEnd(runs, end.attempts, letters))
          : this.#judgeRemoved(runs, removedAtMs);
      return found === undefined ? [] : [{ kind: found.kind, detail: `${job} ${found.detail}` }];
    });
    return [
      ...perJob,
      ...this.#judgeOrder(),
      ...this.#judgeLimit(end.maxRunningPerKey ?? Number.POSITIVE_INFINITY),
    ];
  }

  #meetsFaults({ endMs, startMs }: Period): boolean {
    return this.#faults.some((it) => it.startMs <= endMs + TRANSIT_MS && startMs <= it.endMs);
  }

  #mayBeLost(run: Run): boolean {
    const diedAtMs = this.#deaths.get(run.worker) ?? Number.NaN;
    return diedAtMs <= run.endMs + STORING_MS || this.#meetsFaults(run);
  }

  #judgeRemoved(runs: readonly Run[], removedAtMs: number): Discrepancy | undefined {
    const late = runs.find(({ startMs }) => startMs > removedAtMs + TRANSIT_MS);
    return late === undefined || this.#meetsFaults({ startMs: removedAtMs, endMs: removedAtMs })
      ? undefined
      : { kind: "surplus", detail: `started at ${Math.round(late.startMs)} ms, after its removal` };
  }

  /** The limit counts locks, so a run that has lost its own is left out. */
  #judgeLimit(limit: number): Discrepancy[] {
    const held = [...this.#byJob]
      .flatMap(([job, runs]) => (this.#removals.has(job) ? [] : runs))
      .filter((run) => run.key !== undefined && !this.#mayBeLost(run));
    const isBeside = (run: Run, other: Run): boolean =>
      other.key === run.key && other.startMs <= run.startMs && run.startMs < other.endMs;
    const excess = held.find((run) => held.filter((other) => isBeside(run, other)).length > limit);
    const detail = `key ${excess?.key} exceeded its limit at ${Math.round(excess?.startMs ?? 0)} ms`;
    return excess === undefined ? [] : [{ kind: "surplus", detail }];
  }

  /** A third attempt may be that of a suspect, which need not wait for its turn. */
  #judgeOrder(): Discrepancy[] {
    const all = [...this.#byJob.values()].flat().filter(({ attempt }) => attempt <= 2);
    return [...this.#readyAtMs].flatMap(([job, readyMs]): Discrepancy[] => {
      const [first] = this.#byJob.get(job) ?? [];
      if (first?.attempt !== 1 || first.priority === undefined) {
        return [];
      }
      const { key, priority, startMs } = first;
      const early = all.find(
        (run) =>
          run.key === key &&
          (run.priority ?? 0) > priority &&
          run.startMs > readyMs + TRANSIT_MS &&
          run.startMs < startMs - TRANSIT_MS,
      );
      const detail = `${job} with priority ${priority} waited at ${Math.round(early?.startMs ?? 0)} ms, when a job with ${early?.priority} started`;
      return early === undefined || this.#meetsFaults({ startMs: readyMs, endMs: startMs })
        ? []
        : [{ kind: "surplus", detail }];
    });
  }

  #judgeRuns(runs: readonly Run[], attempts: number): Discrepancy | undefined {
    const surplus = (detail: string): Discrepancy => ({ kind: "surplus", detail });
    for (const [index, run] of runs.entries()) {
      if (this.#meetsFaults(run)) {
        continue;
      }
      const next = runs[index + 1];
      const endMs = Math.min(run.endMs, this.#deaths.get(run.worker) ?? run.endMs);
      const at = `at ${Math.round(next?.startMs ?? 0)} ms`;
      if (next !== undefined && next.startMs < endMs) {
        return surplus(`started ${at}, beside its run on ${run.worker}`);
      }
      if (run.wasAborted) {
        return surplus(`lost its lock on the healthy ${run.worker}`);
      }
      if (next !== undefined && !this.#mayBeLost(run) && run.outcome !== "failed") {
        return surplus(`started again ${at}, after it had ${run.outcome}`);
      }
      if (next !== undefined && !this.#mayBeLost(run) && next.attempt <= run.attempt) {
        return surplus(`started attempt ${next.attempt} ${at}, after attempt ${run.attempt}`);
      }
    }
    const counted = runs.filter((run) => !this.#mayBeLost(run)).length;
    return counted > attempts
      ? surplus(`ran ${counted} times with ${attempts} attempts`)
      : undefined;
  }

  #judgeEnd(runs: readonly Run[], attempts: number, letters: number): Discrepancy | undefined {
    const missing = (detail: string): Discrepancy => ({ kind: "missing", detail });
    const has = (outcome: RunOutcome): boolean => runs.some((run) => run.outcome === outcome);
    const losses = runs.filter((run) => this.#mayBeLost(run)).length;
    if (letters > losses + (has("succeeded") ? 0 : 1)) {
      return { kind: "surplus", detail: `has ${letters} dead letters` };
    }
    if (has("succeeded")) {
      return undefined;
    }
    if (letters === 0) {
      return missing(`has neither succeeded nor an open dead letter, after ${runs.length} runs`);
    }
    return has("rejected") || runs.length >= attempts || losses > 0
      ? undefined
      : missing(`was given up after ${runs.length} of ${attempts} attempts`);
  }
}
