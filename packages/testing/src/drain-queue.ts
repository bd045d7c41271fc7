// Waits until a queue's workers have finished its jobs.

import { duration, integerFrom, readOptions, withDefault } from "@millrace/client-core";
import { LISTED_JOBS_MAX, MillraceError, wakesQueueOf } from "@millrace/protocol";
import { nodeClock } from "@millrace/runtime/node";
import {
  type Admin,
  type Duration,
  defineQueue,
  type Millrace,
  type QueueDefinition,
  type QueueJob,
  type QueueSettings,
  type RateLimit,
} from "millrace";
import { Client, type Runs, runsOn } from "millrace/internal";

/** The options of `drain`. */
export interface DrainOptions {
  /** The longest wait, in real time. Default: 4 seconds, which is less than a test runner allows. */
  readonly timeoutMs?: Duration | undefined;
}

const POLL_MS = 5;
const drainOptions = { timeoutMs: withDefault(duration(integerFrom(0, 0x7fffffff)), 4_000) };

/** A job that postpones itself more often is waiting for something, and would spin. */
const SKIPPED_POSTPONEMENTS = 3;

type Rate = Record<keyof RateLimit, number>;

/** Ends the waits of a queue's retrying jobs. */
class Waits {
  readonly #admin: Admin;
  readonly #queue: string;
  /** By position: the job's attempts when it was last made due. A postponement leaves them as they are. */
  readonly #skipped = new Map<string, { attempts: number | null; postponements: number }>();

  /** Undefined for a queue without steps. */
  readonly #runs: Runs | undefined;
  /** By position and due time: the kinds of the calls at which a job with steps waits. */
  readonly #waits = new Map<string, readonly string[]>();

  constructor(admin: Admin, queue: string, runs: Runs | undefined) {
    this.#runs = runs;
    this.#admin = admin;
    this.#queue = queue;
  }

  /** Skips backoffs and first postponements. Returns the other postponed jobs. */
  async skip(): Promise<QueueJob[]> {
    const { queues } = this.#admin;
    const postponed: QueueJob[] = [];
    let page: readonly QueueJob[] = [];
    do {
      page = await queues.jobs(this.#queue, {
        state: "retrying",
        limit: LISTED_JOBS_MAX,
        after: page.at(-1),
      });
      const due: QueueJob[] = [];
      for (const job of page) {
        const kinds = await this.#waitsOf(job);
        if (kinds.length === 0 ? this.#maySkip(job) : kinds.includes("step")) {
          due.push(job);
        } else {
          // A sleep is like a delay, however short it is.
          postponed.push(kinds.length === 0 ? job : { ...job, retryAt: Number.POSITIVE_INFINITY });
        }
      }
      await queues.retryNow(this.#queue, due);
    } while (page.length === LISTED_JOBS_MAX);
    return postponed;
  }

  async #waitsOf(job: QueueJob): Promise<readonly string[]> {
    const key = `${job.partition}@${job.offset} ${job.retryAt}`;
    if (this.#runs !== undefined && !this.#waits.has(key)) {
      const { offset, partition, topic } = job;
      const found = await this.#admin.queues.job(this.#queue, { topic, partition, offset });
      const { waitingFor = [] } = await this.#runs.stepsOf(found);
      this.#waits.set(
        key,
        found.state === "retrying" ? waitingFor.map(({ kind }) => kind) : ["step"],
      );
    }
    return this.#waits.get(key) ?? [];
  }

  #maySkip({ attempts, offset, partition }: QueueJob): boolean {
    const position = `${partition}@${offset}`;
    const before = this.#skipped.get(position) ?? { attempts: 0, postponements: 0 };
    const postponements = before.postponements + Number(attempts === before.attempts);
    if (postponements <= SKIPPED_POSTPONEMENTS) {
      this.#skipped.set(position, { attempts, postponements });
    }
    return postponements <= SKIPPED_POSTPONEMENTS;
  }
}

function adviceFor(
  { paused, pausedKeys }: QueueSettings,
  waiting: number,
  postponed: number,
): string {
  if (waiting > 0 && (paused || pausedKeys)) {
    return paused ? "the queue is paused" : "the queue has paused keys, whose jobs wait";
  }
  return postponed > 0
    ? `${postponed} of them keep postponing themselves; provide what they wait for, or raise timeoutMs`
    : "check that it has a worker, or raise timeoutMs";
}

export async function drainQueue<In, Out>(
  client: Millrace,
  definition: QueueDefinition<In, Out>,
  options: DrainOptions,
): Promise<void> {
  const { timeoutMs } = readOptions(options, drainOptions);
  const queue = client.queue(definition);
  const { name } = queue;
  // This clock follows `advance`.
  const cluster = Client.clusterOf(client);
  const { clock } = cluster.runtime;
  const admin = client.admin();
  const { queues } = admin;
  if (definition.steps === true) {
    // Its worker may still be creating the topics.
    await queue.ready();
  }
  const runs = definition.steps === true ? await runsOn(cluster, name) : undefined;
  const waits = new Waits(admin, name, runs);
  const wakes = runs && client.queue(defineQueue(wakesQueueOf(name)));
  const countWakeJobs = async (): Promise<number> => {
    const { retrying = 0, running = 0, waiting = 0 } = (await wakes?.counts()) ?? {};
    if (retrying > 0) {
      await queues.retryAll(wakesQueueOf(name));
    }
    return retrying + running + waiting;
  };
  const deadlineMs = nodeClock.monotonicMs() + timeoutMs;
  const setRates = {
    rateLimit: (rate: Rate | null) => queues.setRateLimit(name, rate),
    limitPerKey: (rate: Rate | null) => queues.setLimits(name, { limitPerKey: rate }),
  };
  const lifted = new Map<keyof typeof setRates, Rate>();
  // A worker that starts meanwhile sets its definition's limits again.
  const liftSlowRates = async (waiting: number, leftMs: number): Promise<void> => {
    const settings = await queues.settings(name);
    for (const setting of ["rateLimit", "limitPerKey"] as const) {
      const rate = settings[setting];
      if (rate && (waiting * rate.perMs) / rate.max > leftMs) {
        lifted.set(setting, rate);
        await setRates[setting](null);
      }
    }
  };
  try {
    // A count is no snapshot, so it can miss a job that a finishing handler adds.
    for (let emptyCounts = 0; emptyCounts < 2; await nodeClock.sleep(POLL_MS)) {
      const waking = await countWakeJobs();
      const { retrying, running, waiting } = await queue.counts();
      const postponed = retrying > 0 ? await waits.skip() : [];
      const asleep = postponed.filter(
        ({ retryAt = 0 }) => retryAt - clock.nowMs() > timeoutMs,
      ).length;
      const leftMs = deadlineMs - nodeClock.monotonicMs();
      emptyCounts = running + waiting + waking === 0 && retrying === asleep ? emptyCounts + 1 : 0;
      if (emptyCounts === 0 && leftMs <= 0) {
        const advice = adviceFor(await queues.settings(name), waiting, postponed.length - asleep);
        throw new MillraceError(
          "REQUEST_TIMED_OUT",
          `after ${timeoutMs} ms, queue ${name} has ${waiting} waiting, ${running} running and ${retrying} retrying jobs; ${advice}`,
        );
      }
      if (waiting > 0) {
        await liftSlowRates(waiting, leftMs);
      }
    }
  } finally {
    for (const [setting, rate] of lifted) {
      await setRates[setting](rate);
    }
  }
}
