// Turns the calls and runs of one id into steps of the model. The time that the brokers may take for
// their own work is set here.

import { type Add, type Call, describeCall, type History, type Run } from "./history.js";
import * as model from "./model.js";
import { is, isQueued, isUnfinished, type Job, type Jobs, move, type Topic } from "./model.js";
import type { Period, Step } from "./search.js";

export const BACKOFF_MS = 1_500;
/** The time from a job's lock to the start of its handler. */
export const HAND_OUT_MS = 150;
/** The time from a handler's end to its stored outcome, or from a due time to the delivery. */
const SETTLE_MS = 1_000;
/** The time in which a wait notices the end of its job. */
const NOTICE_MS = 2_500;
const BROKER_CLOCK_ERROR_MS = 20;

const changes = { remove: model.remove, retryNow: model.retryNow };

type Apply = Step["apply"];

const when =
  (holds: (jobs: Jobs) => boolean): Apply =>
  (jobs) =>
    holds(jobs) ? [jobs] : [];

const answering =
  (answer: boolean | undefined, rule: (jobs: Jobs) => model.Outcome): Apply =>
  (jobs) => {
    const [expected, after] = rule(jobs);
    return answer === undefined || answer === expected ? [after] : [];
  };

const named =
  (name: string, isChosen: (job: Job) => boolean) =>
  (job: Job): boolean =>
    job.name === name && isChosen(job);

/** At a failover a lock can be lost, or be given to a worker that never hears of it. */
const isUnsure = is("running", "waiting");

/** Returns the states that a client may see of a job. */
export function statesOf(job: Job, mayLoseLocks = false): string[] {
  if (mayLoseLocks && isUnsure(job)) {
    return ["running", "waiting"];
  }
  return job.state === "due" ? ["delayed", "waiting"] : [job.state];
}

export class Steps {
  readonly #history: History;
  readonly #topic: Topic;
  #waits = 0;

  constructor(history: History, topic: Topic) {
    this.#history = history;
    this.#topic = topic;
  }

  ofRun({ fromMs, name, outcome, toMs }: Run): Step[] {
    const mayLoseLock = this.#history.mayLoseLocks({ fromMs, toMs: toMs + HAND_OUT_MS });
    const isReady = mayLoseLock ? isUnsure : is("waiting");
    const start = {
      text: `${name} starts`,
      fromMs: fromMs - HAND_OUT_MS,
      toMs: fromMs,
      apply: (jobs: Jobs) => model.start(jobs, named(name, isReady), mayLoseLock),
    };
    const laterRuns = this.#history.runs.filter((run) => run.name === name && run.fromMs > fromMs);
    const states =
      mayLoseLock && laterRuns.length > 0 ? ([outcome, "waiting"] as const) : [outcome];
    const end = {
      text: `${name} ends as ${outcome}`,
      ...this.#settling({ fromMs: toMs, toMs }),
      apply: (jobs: Jobs) => states.map((state) => move(jobs, named(name, isQueued), state)[1]),
    };
    const retry = {
      text: `the backoff of ${name} ends`,
      ...this.#settling({ fromMs: toMs + BACKOFF_MS / 2, toMs: end.toMs + BACKOFF_MS }),
      apply: (jobs: Jobs) => [move(jobs, named(name, is("retrying")), "waiting")[1]],
    };
    // The next attempt shows that both steps are over. Through an outage they would stay open for long.
    const nextMs = Math.min(...laterRuns.map((run) => run.fromMs));
    const untilNext = (step: Step): Step =>
      nextMs > step.fromMs ? { ...step, toMs: Math.min(step.toMs, nextMs) } : step;
    return outcome === "retrying" ? [start, untilNext(end), untilNext(retry)] : [start, end];
  }

  ofCall(call: Call): Step[] {
    const isOptional = call.error !== undefined;
    const { fromMs, toMs } = call;
    const period = isOptional ? this.#settling(call) : ({ fromMs, toMs, idleAt: "first" } as const);
    const base = { ...period, text: describeCall(call), isOptional };
    switch (call.kind) {
      case "add":
        return this.#ofAdd(call, base);
      case "cancel": {
        const rules = call.hasChanged === true ? [model.cancel, model.cancelDue] : [model.cancel];
        const apply: Apply = (jobs) =>
          rules.flatMap((rule) => answering(call.hasChanged, rule)(jobs));
        return [{ ...base, apply }];
      }
      case "remove":
      case "retryNow":
        return [{ ...base, apply: answering(call.hasChanged, changes[call.kind]) }];
      case "retry":
        return this.#ofRetry(call.hasChanged, base);
      case "clear":
        return model.clearSteps.map((isChosen, index) => ({
          ...base,
          idleAt: undefined,
          isSecond: index > 0,
          apply: (jobs) => [move(jobs, isChosen, "removed")[1]],
        }));
      case "job": {
        const isShown = (jobs: Jobs): boolean =>
          call.state === "unknown"
            ? model.shown(jobs).length === 0
            : model.shown(jobs).some((job) => fits(job, call, this.#history.mayLoseLocks(call)));
        return isOptional ? [] : [{ ...base, apply: when(isShown) }];
      }
      case "result":
        return isOptional ? [] : this.#ofResult(call, base);
      case "counts":
        return [];
    }
  }

  #ofAdd(add: Add, base: Omit<Step, "apply">): Step[] {
    const { delayMs, duplicate, id, name, replaces } = add;
    const state = delayMs === undefined ? "waiting" : "delayed";
    const job = { name, state, replaces, waits: [] } as const;
    // A delayed job is accepted, with a warning, if the topic's leader cannot be asked about its id.
    // Its id is not checked either if another call ends the job first.
    const endsJob = (call: Call): boolean =>
      call.kind === "clear" ||
      ((call.kind === "cancel" || (call.kind === "add" && call.replaces)) && call.id === id);
    const mayBeUnchecked =
      this.#history.isDisturbed(base) || this.#history.callsDuring(base).some(endsJob);
    const topics =
      state === "delayed" && mayBeUnchecked
        ? [this.#topic, { ...this.#topic, keepsIds: false }]
        : [this.#topic];
    const apply: Apply = (jobs) =>
      topics.flatMap((topic) => answering(duplicate, (it) => model.add(it, job, topic))(jobs));
    const appends = (call: Call): boolean =>
      call.kind === "add" && call.delayMs === undefined && call.id === id;
    const isChecked = state === "delayed" && !add.isUnique && !replaces && this.#topic.keepsIds;
    if (isChecked && duplicate === true && this.#history.callsDuring(base).some(appends)) {
      return this.#ofSuperseded(job, base);
    }
    const steps = add.isUnique ? this.#ofUnique(add, job, base) : [{ ...base, apply }];
    if (delayMs === undefined || duplicate === true) {
      return steps;
    }
    const fromMs = base.fromMs + delayMs - BROKER_CLOCK_ERROR_MS;
    const due = {
      text: `${name} becomes due`,
      ...this.#settling({ fromMs, toMs: base.toMs + delayMs }),
      apply: (jobs: Jobs) => [move(jobs, named(name, is("delayed")), "due")[1]],
    };
    return [...steps, due];
  }

  /**
   * A delayed job is stored first, and its sender then asks who has the id. A job without a delay that
   * arrives in between supersedes it, so the sender rightly hears of a duplicate that others have seen.
   */
  #ofSuperseded(job: Job, base: Omit<Step, "apply">): Step[] {
    const isGone = (jobs: Jobs): boolean =>
      jobs.every(
        (it) =>
          it.name !== job.name || (it.state === "dropped" && model.isTaken(jobs, this.#topic)),
      );
    // Until the topic has the id, a later moment may still store the job, so the step is not idle.
    const store: Apply = (jobs) =>
      model.isTaken(jobs, this.#topic) ? [jobs] : [[...model.add(jobs, job, this.#topic)[1]]];
    return [
      { ...base, apply: store },
      { ...base, isSecond: true, apply: when(isGone) },
    ];
  }

  /** Only a retry, or an add without `unique`, can come between a unique job's check and its write. */
  #ofUnique({ duplicate, id }: Add, job: Job, base: Omit<Step, "apply">): Step[] {
    const topic = this.#topic;
    const bypasses = (call: Call): boolean =>
      (call.kind === "retry" || (call.kind === "add" && !call.isUnique)) && call.id === id;
    if (duplicate === true || !this.#history.callsDuring(base).some(bypasses)) {
      return [
        { ...base, apply: answering(duplicate, (jobs) => model.addUnique(jobs, job, topic)) },
      ];
    }
    return [
      { ...base, apply: when((jobs) => !model.isHeld(jobs, topic)) },
      { ...base, isSecond: true, apply: (jobs) => [model.storeUnique(jobs, job, topic)] },
    ];
  }

  /** A retry sees the failure at one moment, and adds the job at a later one. */
  #ofRetry(hasChanged: boolean | undefined, base: Omit<Step, "apply">): Step[] {
    const sees = when((jobs) => {
      const answers = model.shown(jobs).map((job) => model.isRetriable(jobs, job));
      return answers.length === 0 ? !hasChanged : answers.includes(hasChanged ?? true);
    });
    const adds: Apply = (jobs) => model.retry(jobs, this.#topic);
    return (hasChanged === false ? [sees] : [sees, adds]).map((apply) => ({ ...base, apply }));
  }

  /** A wait chooses the newest job at one moment, and sees the end of that job at a later one. */
  #ofResult(answer: Seen, base: Omit<Step, "apply">): Step[] {
    if (answer.name !== undefined) {
      return [
        when((jobs) => model.newest(jobs).some(({ name }) => name === answer.name)),
        when((jobs) => jobs.some((job) => fits(job, answer))),
      ].map((apply) => ({ ...base, apply }));
    }
    const wait = this.#waits++;
    const isAwaited = ({ waits }: Job): boolean => waits.includes(wait);
    const change = (jobs: Jobs, job: Job, waits: readonly number[]): Jobs =>
      jobs.map((it) => (it === job ? { ...job, waits } : it));
    const choose: Apply = (jobs) =>
      model.newest(jobs).map((job) => change(jobs, job, [...job.waits, wait].sort(ascending)));
    const see =
      (isSeen: (job: Job) => boolean): Apply =>
      (jobs) =>
        jobs
          .filter((job) => isAwaited(job) && isSeen(job))
          .map((job) => change(jobs, job, job.waits.toSpliced(job.waits.indexOf(wait), 1)));
    if (answer.state === "unknown") {
      const isEmpty = when((jobs) => model.newest(jobs).length === 0);
      return [choose, see(is("dropped"))].map((apply) => ({
        ...base,
        apply: (jobs) => [...apply(jobs), ...isEmpty(jobs)],
      }));
    }
    const chosen = { ...base, apply: choose };
    if (answer.state !== "unfinished") {
      return [chosen, { ...base, apply: see((job) => fits(job, answer)) }];
    }
    return this.#history.isDisturbed(base)
      ? []
      : [chosen, { ...base, fromMs: base.toMs - NOTICE_MS, apply: see(isUnfinished) }];
  }

  #settling({ fromMs, toMs }: Period): Period & Pick<Step, "idleAt"> {
    return { fromMs, toMs: this.#history.after(toMs, SETTLE_MS), idleAt: "last" };
  }
}

interface Seen {
  readonly state?: string;
  readonly name?: string | undefined;
}

const ascending = (one: number, other: number): number => one - other;

const fits = (job: Job, { name = job.name, state = "" }: Seen, mayLoseLocks = false): boolean =>
  job.name === name && statesOf(job, mayLoseLocks).includes(state);
