// A queue with results, removals and a limit for each key. Its customers and its worker are those of
// the suite `jobs`, so the ledger counts each job's runs and judges each caller's answer.
// On odd seeds the jobs have priorities.

import { Millrace } from "millrace";
import {
  ATTEMPTS,
  type Books,
  handlerOf,
  type JobData,
  reports,
  reportsWith,
} from "../../jobs/fleet.js";
import { Sender } from "../../jobs/sender.js";
import { Answers } from "../../ledger/answers.js";
import type { Discrepancy } from "../../ledger/judge.js";
import { Runs } from "../../ledger/runs.js";
import type { Site } from "../../site.js";
import type { Context, Run } from "../applications/application.js";
import { demand, demandSoon, type Fork, type Guarantee } from "../guarantees.js";
import { punctualMachine } from "../machines.js";
import type { Storms } from "../storm.js";
import { User } from "./user.js";

export const printTopics = [reports.name, reports.deadLetter, `${reports.name}-results`];

const KEY_LIMIT = 1;
/** The cluster has recovered from its faults after this time. */
const RECOVERY_MS = 5_000;
const ASKING_MS = 10_000;

class Customers extends User {
  readonly #sender: Sender;

  constructor(context: Context, sender: Sender) {
    super(context, "print-customers");
    this.#sender = sender;
  }

  protected async run(run: Run): Promise<void> {
    const { signal } = run;
    const client = this.connect(run);
    await this.repeat(signal, 700, () => {
      const hasPriority = this.simulation.seed % 2 === 1;
      return this.#sender.add(client, { signal, hasPriority });
    });
    await this.#sender.whenIdle();
  }
}

export class PrintShop extends User {
  readonly customers: Customers;
  readonly #books: Books;
  readonly #sender: Sender;
  /** The jobs that may still be delayed at the end. */
  readonly #late = new Set<string>();

  constructor(context: Context, storms: Storms) {
    super(context, "print-shop");
    const { simulation } = context;
    const runs = new Runs(() => simulation.nowMs);
    this.#books = { definition: reportsWith({ hasResults: true }), runs, answers: new Answers() };
    this.#sender = new Sender(simulation, this.#books, { longMs: 0 });
    this.customers = new Customers(context, this.#sender);
    storms.onFaults = () => {
      const period = { startMs: simulation.nowMs, endMs: Number.POSITIVE_INFINITY };
      runs.disturbed(period);
      return () => {
        period.endMs = simulation.nowMs + RECOVERY_MS;
      };
    };
  }

  /** A planned promotion gives up nothing. A torn history may lack any part of any job. */
  override fork({ isOneMoment, safeBeforeMs }: Fork): void {
    const { answers, runs } = this.#books;
    if (!Number.isFinite(safeBeforeMs)) {
      return;
    }
    runs.disturbed({ startMs: safeBeforeMs, endMs: this.simulation.nowMs });
    for (const [name, { acknowledgedAtMs }] of this.#sender.jobs) {
      const mayBeGone = !isOneMoment || acknowledgedAtMs >= safeBeforeMs;
      answers.rolledBack(name, { mayBeGone });
      if (mayBeGone) {
        runs.forget(name);
      }
    }
  }

  /** A delay that began by a wrong clock may last as long as the clock was ahead. */
  clockWasWrong(sinceMs: number): void {
    for (const [name, { acknowledgedAtMs, isDelayed }] of this.#sender.jobs) {
      if (isDelayed && acknowledgedAtMs >= sinceMs) {
        this.#books.runs.forget(name);
        this.#late.add(name);
      }
    }
  }

  override async check(site: Site): Promise<void> {
    const { answers, runs } = this.#books;
    const runtime = punctualMachine(this.simulation, "print-inspector").runtime();
    await using client = new Millrace({ runtime, bootstrap: site.host.urls });
    const awaited = this.#sender.kept.filter((name) => !this.#late.has(name));
    const stopping = new AbortController();
    const timer = runtime.clock.setTimer(ASKING_MS, () => stopping.abort());
    await this.#sender.askAgain(client, awaited, stopping.signal);
    timer.cancel();
    demandSoon(
      "A caller gets its own job's result",
      !stopping.signal.aborted,
      "a caller still waits",
    );
    const letters = await site.records(reports.deadLetter);
    const deadJobs = letters.map(({ value }) => (JSON.parse(value ?? "") as JobData).name);
    for (const name of deadJobs) {
      answers.failed(name);
    }
    demandNone("A caller gets its own job's result", answers.judge(awaited));
    const end = { attempts: ATTEMPTS, deadJobs, maxRunningPerKey: KEY_LIMIT };
    demandNone("A healthy worker keeps its job", runs.judge(end));
  }

  protected async run(run: Run): Promise<void> {
    const { runtime, signal } = run;
    const client = this.connect(run);
    const definition = reportsWith({ hasResults: true, maxRunningPerKey: KEY_LIMIT });
    const worker = { client, clock: runtime.clock, worker: this.next("printer") };
    const handler = handlerOf({ ...this.#books, definition }, worker);
    await client.queue(definition).work(handler, { signal, concurrency: 6 });
  }
}

function demandNone(guarantee: Guarantee, found: readonly Discrepancy[]): void {
  for (const { detail, kind } of found) {
    (kind === "surplus" ? demand : demandSoon)(guarantee, false, detail);
  }
}
