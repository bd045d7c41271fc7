// The specification of a queue: a map from each id to its jobs, oldest first. It has no clock.
// Each rule takes the jobs of one id, and returns them as they are afterwards.

/** A `due` job is on its way to the topic. A `dropped` one was cancelled, replaced or superseded. */
export type State = Unfinished | "done" | "dropped" | "failed" | "removed";
type Unfinished = "delayed" | "due" | "retrying" | "running" | "waiting";

export interface Job {
  readonly name: string;
  readonly state: State;
  readonly replaces: boolean;
  /** Undefined until the job is in its topic. */
  readonly partition?: number;
  /** The calls of `result` that wait for this job. */
  readonly waits: readonly number[];
}

export type Jobs = readonly Job[];

/** A call's answer, and the jobs after it. */
export type Outcome = readonly [answer: boolean, jobs: Jobs];

export interface Topic {
  /** False if the deduplication window is 0. Any other window outlasts a run. */
  readonly keepsIds: boolean;
  partitionOf(name: string): number;
}

export const is =
  (...states: State[]) =>
  ({ state }: Job): boolean =>
    states.includes(state);

const isScheduled = is("delayed", "due");
export const isQueued = is("retrying", "running", "waiting");
export const isUnfinished = (job: Job): boolean => isScheduled(job) || isQueued(job);

export const isTaken = (jobs: Jobs, { keepsIds }: Topic): boolean =>
  keepsIds && jobs.some(({ partition }) => partition !== undefined);

/** Gives the chosen jobs a state. A job that leaves the schedule goes behind the topic's jobs. */
export function move(jobs: Jobs, isChosen: (job: Job) => boolean, state: State): Outcome {
  const moved = jobs.map((job) => (isChosen(job) ? { ...job, state } : job));
  return jobs.some(isChosen) ? [true, scheduledLast(moved)] : [false, jobs];
}

const scheduledLast = (jobs: Jobs): Jobs =>
  jobs.toSorted((one, other) => Number(isScheduled(one)) - Number(isScheduled(other)));

const append = (jobs: Jobs, job: Job, topic: Topic): Jobs =>
  scheduledLast([...jobs, { ...job, state: "waiting", partition: topic.partitionOf(job.name) }]);

/** The answer is `duplicate`. */
export function add(jobs: Jobs, job: Job, topic: Topic): Outcome {
  if (job.state === "waiting") {
    return isTaken(jobs, topic) ? [true, jobs] : [false, append(jobs, job, topic)];
  }
  if (job.replaces) {
    return [false, [...cancel(jobs)[1], job]];
  }
  return isTaken(jobs, topic) || jobs.some(isScheduled) ? [true, jobs] : [false, [...jobs, job]];
}

/** Whether a unique job is a duplicate. A delayed job that its topic will drop does not count. */
export const isHeld = (jobs: Jobs, topic: Topic): boolean =>
  jobs.some(
    (job) => isQueued(job) || (isScheduled(job) && (job.replaces || !isTaken(jobs, topic))),
  );

/** No window drops a unique job, as none drops a replacement. */
export const storeUnique = (jobs: Jobs, job: Job, topic: Topic): Jobs =>
  job.state === "waiting" ? append(jobs, job, topic) : [...jobs, { ...job, replaces: true }];

/** The answer is `duplicate`. */
export const addUnique = (jobs: Jobs, job: Job, topic: Topic): Outcome =>
  isHeld(jobs, topic) ? [true, jobs] : [false, storeUnique(jobs, job, topic)];

/** Returns the older jobs in its partition that a job replaces. */
const replacedBy = (jobs: Jobs, job: Job): Jobs =>
  job.replaces && isQueued(job)
    ? jobs
        .slice(0, jobs.indexOf(job))
        .filter((it) => it.partition === job.partition && isQueued(it))
    : [];

/**
 * A replacement starts only when no older job runs, and removes those that wait.
 * @param mayLoseLocks the broker may not know that an older job still runs
 */
export function start(jobs: Jobs, isChosen: (job: Job) => boolean, mayLoseLocks: boolean): Jobs[] {
  const replaced = jobs.filter(isChosen).flatMap((job) => replacedBy(jobs, job));
  const [, others] = move(jobs, (job) => replaced.includes(job), "removed");
  const [hasStarted, after] = move(others, isChosen, "running");
  return hasStarted && (mayLoseLocks || !replaced.some(is("running"))) ? [after] : [];
}

/** The brokers' own steps. A replacement removes older jobs at its turn, which precedes its start. */
export function advance(jobs: Jobs, topic: Topic): Jobs[] {
  const replaced = jobs.flatMap((job) => replacedBy(jobs, job)).filter(is("retrying", "waiting"));
  const removals = [...new Set(replaced)].map(
    (job) => move(jobs, (it) => it === job, "removed")[1],
  );
  return [...arrivals(jobs, topic), ...removals];
}

/** A due job reaches its topic, unless a later plain job has superseded it. */
function arrivals(jobs: Jobs, topic: Topic): Jobs[] {
  return jobs.filter(isScheduled).flatMap((job) => {
    if (isTaken(jobs, topic) && !job.replaces) {
      return [move(jobs, (it) => it === job, "dropped")[1]];
    }
    const others = jobs.filter((it) => it !== job);
    return job.state === "due" ? [append(others, job, topic)] : [];
  });
}

export const cancel = (jobs: Jobs): Outcome => move(jobs, is("delayed"), "dropped");

/** `retryNow` makes a job due at once, but it can be cancelled until its delivery begins. */
export const cancelDue = (jobs: Jobs): Outcome => move(jobs, is("due"), "dropped");

export const remove = (jobs: Jobs): Outcome => move(jobs, isUnfinished, "removed");

/** `clear` removes these jobs in two steps, in the order in which jobs move. */
export const clearSteps = [isScheduled, is("retrying", "waiting")];
export const isClearable = (job: Job): boolean => clearSteps.some((isChosen) => isChosen(job));

export function retryNow(jobs: Jobs): Outcome {
  const [wasDelayed, hurried] = move(jobs, is("delayed"), "due");
  const [wasRetrying, after] = move(hurried, is("retrying"), "waiting");
  return [wasDelayed || wasRetrying, after];
}

/** A retry is a further job with the same name. */
export const isRetried = (jobs: Jobs, job: Job): boolean =>
  jobs.findLast(({ name }) => name === job.name) !== job;

export const isRetriable = (jobs: Jobs, job: Job): boolean =>
  job.state === "failed" && !isRetried(jobs, job);

/** Each failure is retried at most once. */
export const retry = (jobs: Jobs, topic: Topic): Jobs[] =>
  jobs
    .filter((job) => isRetriable(jobs, job))
    .map((job) => append(jobs, { ...job, replaces: false, waits: [] }, topic));

/** Returns the jobs that `result` may belong to. No log orders the jobs of two partitions. */
export function newest(jobs: Jobs): Jobs {
  const known = jobs.filter((job) => job.state !== "dropped");
  if (known.at(-1)?.partition === undefined) {
    return known.slice(-1);
  }
  const stored = known.filter(({ partition }) => partition !== undefined);
  return [...new Map(stored.map((job) => [job.partition, job])).values()];
}

/** Returns the jobs that `job` may show. */
export const shown = (jobs: Jobs): Jobs =>
  jobs.some(isUnfinished) ? jobs.filter(isUnfinished) : newest(jobs);
