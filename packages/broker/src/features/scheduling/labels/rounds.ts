// Orders the work on labelled entries. A round first brings the index up to date, and then serves
// all queued requests together, so that their writes share a sync.

import { MillraceError } from "@millrace/protocol";
import type { ServerRuntime } from "@millrace/runtime";
import { RETRY_PAUSE_MS } from "@millrace/runtime";
import { inParallel } from "../../../partitions/in-parallel.js";
import type { DelayLog } from "../log/delay-log.js";

/** The second half of a request. Of the plans with one `subject`, a round carries out only one. */
export interface Plan<T> {
  readonly subject?: string | number | undefined;
  carryOut(): T | Promise<T>;
}

export interface Upkeep {
  readonly hasWork: boolean;
  /** Resolves when the index has the log's records, and no conflict among them. */
  catchUp(): Promise<void>;
}

interface Request {
  plan(): Promise<Plan<void>>;
  reject(error: unknown): void;
}

export class Rounds {
  readonly #runtime: Pick<ServerRuntime, "clock" | "stalls">;
  readonly #log: DelayLog;
  readonly #upkeep: Upkeep;
  readonly #queue: Request[] = [];
  #isRunning = false;

  constructor(runtime: Pick<ServerRuntime, "clock" | "stalls">, log: DelayLog, upkeep: Upkeep) {
    this.#runtime = runtime;
    this.#log = log;
    this.#upkeep = upkeep;
  }

  /** @param plan only reads; it runs again in the next round if its subject is taken */
  change<T>(plan: () => Promise<Plan<T>>): Promise<T> {
    return new Promise((resolve, reject) => {
      const resolving = async (): Promise<Plan<void>> => {
        const { carryOut, subject } = await plan();
        return { subject, carryOut: async () => resolve(await carryOut()) };
      };
      this.#queue.push({ plan: resolving, reject });
      this.start();
    });
  }

  read<T>(look: () => T | Promise<T>): Promise<T> {
    return this.change(async () => {
      const result = await look();
      return { carryOut: () => result };
    });
  }

  /** Runs rounds while there is work. */
  start(): void {
    if (!this.#isRunning) {
      this.#isRunning = true;
      void this.#runAll();
    }
  }

  async #runAll(): Promise<void> {
    const { clock, stalls } = this.#runtime;
    const subject = String(this.#log.partition.partition);
    const work = { operation: "running schedules and delayed records with ids", subject };
    while (this.#log.isLed && (this.#queue.length > 0 || this.#upkeep.hasWork)) {
      const requests = this.#queue.splice(0);
      try {
        await this.#upkeep.catchUp();
        stalls?.resolved(work);
        await this.#serve(requests);
      } catch (error) {
        rejectAll(requests, error);
        stalls?.retrying(work, error);
        if (this.#log.isLed) {
          await clock.sleep(RETRY_PAUSE_MS);
        }
      }
    }
    stalls?.resolved(work);
    if (this.#queue.length > 0) {
      rejectAll(this.#queue.splice(0), new MillraceError("LEADER_NOT_AVAILABLE"));
    }
    this.#isRunning = false;
  }

  async #serve(requests: readonly Request[]): Promise<void> {
    const plans = new Map<Request, Plan<void>>();
    await inParallel(requests, (request) =>
      request.plan().then((plan) => void plans.set(request, plan), request.reject),
    );
    const taken = new Set<Plan<void>["subject"]>();
    const postponed: Request[] = [];
    const running = requests.map(async (request) => {
      const plan = plans.get(request);
      if (plan?.subject !== undefined && taken.has(plan.subject)) {
        postponed.push(request);
      } else {
        taken.add(plan?.subject);
        await plan?.carryOut()?.catch(request.reject);
      }
    });
    await Promise.all(running);
    this.#queue.unshift(...postponed);
  }
}

function rejectAll(requests: readonly Request[], error: unknown): void {
  for (const request of requests) {
    request.reject(error);
  }
}
