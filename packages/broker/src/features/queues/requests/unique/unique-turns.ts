// Runs one turn at a time for each queue. The requests that arrive meanwhile share the next.

import { UNIQUE_JOBS_MAX } from "@millrace/protocol";
import type { Clock } from "@millrace/runtime";
import type { Partition } from "../../../../partitions/partition.js";
import { within } from "../../../../util/within.js";
import type { SentJob } from "../../../scheduling/shared.js";
import type { UniqueOutcome } from "./unique-turn.js";

const TIMEOUT_MS = 20_000;

type UniqueOutcomes = ReadonlyMap<SentJob, UniqueOutcome>;
type RunTurn = (jobs: readonly SentJob[]) => Promise<UniqueOutcomes>;

interface Waiter {
  readonly jobs: readonly SentJob[];
  readonly resolve: (outcomes: Promise<UniqueOutcomes>) => void;
}

export class UniqueTurns {
  readonly #clock: Clock;
  /** A partition has an entry while a turn runs. */
  readonly #waiters = new Map<Partition, Set<Waiter>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** @throws MillraceError `REQUEST_TIMED_OUT`, after which the jobs may still be stored */
  async decide(
    partition: Partition,
    jobs: readonly SentJob[],
    run: RunTurn,
  ): Promise<UniqueOutcomes> {
    const waiters = this.#waiters.get(partition) ?? new Set();
    let waiter!: Waiter;
    const decided = new Promise<UniqueOutcomes>((resolve) => {
      waiter = { jobs, resolve };
    });
    waiters.add(waiter);
    if (!this.#waiters.has(partition)) {
      void this.#runAll(partition, waiters, run);
    }
    return await within(this.#clock, TIMEOUT_MS, decided).finally(() => waiters.delete(waiter));
  }

  async #runAll(partition: Partition, waiters: Set<Waiter>, run: RunTurn): Promise<void> {
    this.#waiters.set(partition, waiters);
    while (waiters.size > 0) {
      const taken = takeTurn(waiters);
      const outcomes = run(taken.flatMap(({ jobs }) => jobs));
      for (const { resolve } of taken) {
        resolve(outcomes);
      }
      await Promise.allSettled([outcomes]);
    }
    this.#waiters.delete(partition);
  }
}

/** Removes and returns the first waiters. No request has more jobs than a turn takes. */
function takeTurn(waiters: Set<Waiter>): Waiter[] {
  const taken: Waiter[] = [];
  let count = 0;
  for (const waiter of waiters) {
    count += waiter.jobs.length;
    if (count > UNIQUE_JOBS_MAX) {
      break;
    }
    taken.push(waiter);
    waiters.delete(waiter);
  }
  return taken;
}
