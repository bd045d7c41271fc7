// Waits until a queue's workers have finished its jobs.

import { duration, integerFrom, readOptions, withDefault } from "@millrace/client-core";
import { LISTED_JOBS_MAX, MillraceError } from "@millrace/protocol";
import { nodeClock } from "@millrace/runtime/node";
import type {
  Admin,
  Duration,
  Millrace,
  QueueDefinition,
  QueueJob,
  QueueSettings,
  RateLimit,
} from "millrace";
import { Client } from "millrace/internal";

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

  constructor(admin: Admin, queue: string) {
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
        (this.#maySkip(job) ? due : postponed).push(job);
      }
      await queues.retryNow(this.#queue, due);
    } while (page.length === LISTED_JOBS_MAX);
    return postponed;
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
  const { clock } = Client.clusterOf(client).runtime;
  const admin = client.admin();
  const { queues } = admin;
  const waits = new Waits(admin, name);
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
      const { retrying, running, waiting } = await queue.counts();
      const postponed = retrying > 0 ? await waits.skip() : [];
      const asleep = postponed.filter(
        ({ retryAt = 0 }) => retryAt - clock.nowMs() > timeoutMs,
      ).length;
      const leftMs = deadlineMs - nodeClock.monotonicMs();
      emptyCounts = running + waiting === 0 && retrying === asleep ? emptyCounts + 1 : 0;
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
