// Judges a seed's history by the model: each id by itself, and then the calls that count all ids.

import { type Call, describeCall, type History, overlap } from "./history.js";
import {
  advance,
  isClearable,
  isRetried,
  isUnfinished,
  type Job,
  type Jobs,
  type Topic,
} from "./model.js";
import { describe, type Period, type Step, search, type Verdict } from "./search.js";
import { HAND_OUT_MS, Steps, statesOf } from "./steps.js";

/** The cluster's content after the workers have drained the queue. */
export interface Ending extends Topic {
  readonly atMs: number;
  /** The offsets of each job and its retries in the topic. */
  readonly offsets: ReadonlyMap<string, readonly number[]>;
  readonly deadLetters: ReadonlySet<string>;
}

const SHOWN_STEPS = 14;
const SHOWN_STATES = 4;

const periodOf = ({ fromMs, toMs }: Period): string => `${fromMs.toFixed(1)}-${toMs.toFixed(1)}`;

/** Returns the faults, in words. */
export function judge(history: History, ending: Ending): string[] {
  const problems = [...history.problems, ...judgeRuns(history)];
  const rules = new Steps(history, ending);
  const verdicts: Verdict[] = [];
  for (const id of new Set(history.calls.flatMap((call) => ("id" in call ? call.id : [])))) {
    const steps = [...stepsOf(id, history, rules), lastStep(history, ending)];
    const verdict = search(steps, {
      unseen: (jobs) => advance(jobs, ending),
      isPossible: (jobs) => fitsLog(jobs, ending),
    });
    verdicts.push(verdict);
    problems.push(...report(id, steps, verdict));
  }
  for (const call of history.calls) {
    const isKnown = verdicts.every(
      ({ unexplained }) => call.toMs < (unexplained?.fromMs ?? Infinity),
    );
    const wrong = isKnown ? wrongNumbers(call, verdicts, history) : [];
    if (call.error !== undefined && !history.isDisturbed(call)) {
      wrong.push("the cluster was healthy");
    }
    problems.push(...wrong.map((why) => `${periodOf(call)} ${describeCall(call)}, but ${why}`));
  }
  return problems;
}

/** Returns whether the topic has the jobs that the model has put there, in that order, and no dropped one. */
function fitsLog(jobs: Jobs, { offsets }: Ending): boolean {
  const lastOffsets: number[] = [];
  for (const [at, job] of jobs.entries()) {
    const retries = jobs.slice(0, at).filter(({ name }) => name === job.name).length;
    const offset = offsets.get(job.name)?.[retries] ?? -1;
    if (job.partition !== undefined) {
      if (offset <= (lastOffsets[job.partition] ?? -1)) {
        return false;
      }
      lastOffsets[job.partition] = offset;
    } else if (offset >= 0 && !isUnfinished(job)) {
      return false;
    }
  }
  return true;
}

function stepsOf(id: string, { calls, outages, refusals, runs }: History, rules: Steps): Step[] {
  const isOwn = (call: Call): boolean => !("id" in call) || call.id === id;
  const own = calls.filter(isOwn);
  const names = own.flatMap((call) => (call.kind === "add" ? call.name : []));
  const moment = (atMs: number, text: string): Step => ({
    text,
    fromMs: atMs,
    toMs: atMs,
    apply: (jobs) => [jobs],
  });
  return [
    ...own.flatMap((call) => rules.ofCall(call)),
    ...runs.filter(({ name }) => names.includes(name)).flatMap((run) => rules.ofRun(run)),
    ...refusals.filter(isOwn).map((call) => moment(call.toMs, `${describeCall(call)} is refused`)),
    ...outages.map(({ fromMs }) => moment(fromMs, "an outage begins")),
    ...outages.map(({ toMs }) => moment(toMs, "the outage ends")),
  ];
}

function lastStep(history: History, { atMs, deadLetters }: Ending): Step {
  // A worker that loses its leader can leave a letter that no leader has agreed to.
  const mayBeStray = ({ name }: Job): boolean =>
    history.runs.some(
      (run) => run.name === name && history.mayLoseLocks({ ...run, toMs: run.toMs + HAND_OUT_MS }),
    );
  const isSettled = (job: Job): boolean =>
    job.state === "failed"
      ? deadLetters.has(job.name)
      : !isUnfinished(job) && (!deadLetters.has(job.name) || mayBeStray(job));
  return {
    text: `the end, with dead letters of ${[...deadLetters].join(", ")}`,
    fromMs: atMs,
    toMs: atMs,
    apply: (jobs) => (jobs.every((job) => isRetried(jobs, job) || isSettled(job)) ? [jobs] : []),
  };
}

function judgeRuns(history: History): string[] {
  const problems = new Set<string>();
  for (const { fromMs, jobId, name } of history.runs) {
    const add = history.calls.find((call) => call.kind === "add" && call.name === name);
    if (add?.kind !== "add") {
      problems.add(`${name} ran, although it was refused, rolled back or lost in a restore`);
    } else if (add.error === undefined && add.id !== jobId) {
      problems.add(`${name} was added as ${add.id}, but its handler saw ${jobId}`);
    }
    if (history.pauses.some((it) => it.fromMs + HAND_OUT_MS < fromMs && fromMs < it.toMs)) {
      problems.add(`${name} started at ${fromMs}, in a paused queue`);
    }
  }
  return [...problems];
}

/** A count is no snapshot, so each id may contribute any of its states during the call. */
function wrongNumbers(call: Call, verdicts: readonly Verdict[], history: History): string[] {
  type Test = (job: Job) => boolean;
  const sum = (pick: (one: number, other: number) => number, test: Test, period: Period): number =>
    verdicts
      .map(({ stretches }) =>
        stretches
          .flatMap((stretch) => (overlap(stretch, period) ? stretch.states : []))
          .map((jobs: Jobs) => jobs.filter(test).length)
          .reduce((one, other) => pick(one, other)),
      )
      .reduce((total, count) => total + count, 0);
  const check = (subject: string, count: number, min: number, max: number): string[] =>
    min <= count && count <= max ? [] : [`${min} to ${max} jobs were ${subject}`];
  // A delayed duplicate is stored before it is checked, and so counts during its own `add`.
  const unchecked = history
    .callsDuring(call)
    .filter((it) => it.kind === "add" && it.delayMs).length;
  if (call.kind === "clear" && call.count !== undefined) {
    return check("cleared", call.count, 0, sum(Math.max, isClearable, call) + unchecked);
  }
  if (call.kind !== "counts" || call.counts === undefined) {
    return [];
  }
  const mayLoseLocks = history.mayLoseLocks(call);
  const total = Object.values(call.counts).reduce((one, other) => one + other);
  return [
    ...check("unfinished", total, sum(Math.min, isUnfinished, call), Infinity),
    ...Object.entries(call.counts).flatMap(([state, count]) => {
      const min = sum(Math.min, (job) => statesOf(job, mayLoseLocks).join() === state, call);
      const max = sum(Math.max, (job) => statesOf(job, mayLoseLocks).includes(state), call);
      return check(state, count, min, state === "delayed" ? max + unchecked : max);
    }),
  ];
}

function report(id: string, steps: readonly Step[], { stretches, unexplained }: Verdict): string[] {
  if (unexplained === undefined) {
    return [];
  }
  const before = steps
    .filter(({ fromMs }) => fromMs <= unexplained.toMs)
    .sort((one, other) => one.fromMs - other.fromMs)
    .map((step) => `${periodOf(step)} ${step.text}`);
  const states = [...new Set(stretches.at(-1)?.states.map(describe))].slice(0, SHOWN_STATES);
  const lines = [
    `${periodOf(unexplained)} the model of ${id} does not allow: ${unexplained.text}`,
    ...states.map((state) => `the jobs may be: ${state || "none"}`),
    ...[...new Set(before)].slice(-SHOWN_STEPS),
  ];
  return [lines.join("\n      ")];
}
