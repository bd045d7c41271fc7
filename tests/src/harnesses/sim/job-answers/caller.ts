// A client that makes random calls of the queue, and writes them into the history.

import { isMillraceError, JOB_TOKEN_HEADER, jobIdAt, madeFor } from "@millrace/protocol";
import { type AddOptions, isDefinite, type Millrace, type Queue } from "millrace";
import type { Site } from "../site.js";
import type { Application, CLERK, JobData } from "./application.js";
import type { Add, Answer, Change } from "./history.js";

const RESULT_TIMEOUT_MS = 3_000;
const DELAYS_MS = [1, 200, 1_000, 4_000];

/** The state of the job that each error of `result` stands for. */
const statesByCode: Readonly<Record<string, string>> = {
  JOB_FAILED: "failed",
  JOB_REMOVED: "removed",
  NO_RESULT: "done without a result",
  REQUEST_TIMED_OUT: "unfinished",
  UNKNOWN_JOB: "unknown",
};

const nameIn = (text: unknown): string | undefined => /#\d+/.exec(String(text))?.[0];
const codeOf = (error: unknown): string => (isMillraceError(error) ? error.code : "");

const hasTooManyPartitions = (error: unknown): boolean =>
  isDefinite(error) && String(error).includes("unique needs a queue with one partition");

interface CallerOptions {
  readonly auth?: typeof CLERK;
  /** The code with which this client's changes may be refused. Such a call must change nothing. */
  readonly refusal?: string;
}

export class Caller {
  readonly client: Millrace;
  readonly queue: Queue<JobData, JobData, string>;
  readonly #app: Application;
  readonly #name: string;
  readonly #refusal: string | undefined;

  constructor(app: Application, site: Site, { auth, refusal }: CallerOptions = {}) {
    const { client, name } = app.connect(site, auth);
    this.client = client;
    this.queue = client.queue(app.definition);
    this.#app = app;
    this.#name = name;
    this.#refusal = refusal;
  }

  /** Makes one to three calls about one id. */
  async act(): Promise<void> {
    const app = this.#app;
    const own = app.drawId();
    const id = app.pick([own, own, own, app.pick([own, ...app.generatedIds.slice(-4)])]);
    const delayMs = app.pick(DELAYS_MS);
    const weighted: [number, () => Promise<unknown>][] = [
      [8, () => this.add({ id: own })],
      [6, () => this.add({ id: own, delayMs })],
      [10, () => this.add({ id: own, delayMs, replace: true })],
      [10, () => this.add({ id: own, unique: true })],
      [6, () => this.add({ id: own, unique: true, delayMs })],
      [6, () => this.add(app.pick([{}, { delayMs }, { headers: app.lastHeaders }]))],
      [2, () => this.#addInTransaction(own)],
      [1, () => this.#forward()],
      [20, () => this.job(id)],
      [10, () => this.result(id)],
      [8, () => this.change("remove", id)],
      [3, () => this.change("cancel", id)],
      [4, () => this.change("retryNow", id)],
      [8, () => this.change("retry", app.pick([id, ...app.failedIds.slice(-2)]))],
      [5, () => this.counts()],
      [1, () => this.clear()],
    ];
    const calls = weighted.flatMap(([weight, call]) => Array.from({ length: weight }, () => call));
    for (let left = app.pick([1, 2, 3]); left > 0; left--) {
      await app.pick(calls)();
    }
  }

  add(options: AddOptions & { readonly delayMs?: number }): Promise<void> {
    const data = this.#app.drawJob();
    return this.#record(addOf(data, options), async () => {
      const { duplicate, jobId } = await this.queue.add(data, options);
      if (options.id === undefined) {
        this.#app.generatedIds.push(jobId);
      }
      return { id: options.id ?? jobId, duplicate: duplicate === true };
    });
  }

  change(kind: Change, id: string): Promise<void> {
    return this.#record({ kind, id }, async () => ({ hasChanged: await this.queue[kind](id) }));
  }

  job(id: string): Promise<void> {
    return this.#record({ kind: "job", id }, async () => {
      const job = await this.queue.job(id);
      const value = "value" in job && job.value ? new TextDecoder().decode(job.value) : undefined;
      const hasResult = job.state === "done" && this.#app.definition.result !== undefined;
      // The name of no job results if the record and the result belong to different jobs.
      const names = new Set([nameIn(value), hasResult ? String(job.result) : undefined]);
      return { state: job.state, name: [...names].filter(Boolean).join(" with ") || undefined };
    });
  }

  async result(id: string): Promise<void> {
    if (this.#app.definition.result === undefined) {
      return;
    }
    await this.#record({ kind: "result", id }, async () => {
      try {
        const name = await this.queue.result(id, { timeoutMs: RESULT_TIMEOUT_MS });
        return { state: "done", name };
      } catch (error) {
        const state = statesByCode[codeOf(error)];
        if (state === undefined) {
          throw error;
        }
        return { state, name: nameIn(error) };
      }
    });
  }

  counts(): Promise<void> {
    return this.#record({ kind: "counts" }, async () => ({ counts: await this.queue.counts() }));
  }

  clear(): Promise<void> {
    return this.#record({ kind: "clear" }, async () => ({ count: await this.queue.clear() }));
  }

  /** Sends a new job with the headers of another, as a program that knows no queues would. */
  #forward(): Promise<void> {
    const { generatedIds, lastHeaders } = this.#app;
    // The SDK would drop the other job's token, which Kafka's clients pass on.
    const headers = lastHeaders.map((header) =>
      header.key === JOB_TOKEN_HEADER ? madeFor("send", header) : header,
    );
    const data = this.#app.drawJob();
    const record = { topic: this.queue.name, value: JSON.stringify(data), headers };
    return this.#record(addOf(data, {}), async () => {
      const id = jobIdAt(await this.client.producer().send(record));
      generatedIds.push(id);
      return { id, duplicate: false };
    });
  }

  #addInTransaction(id: string): Promise<void> {
    const data = this.#app.drawJob();
    return this.#record(addOf(data, { id }), async () => {
      const { duplicates } = await this.client.transaction(async (transaction) => {
        await this.queue.add(data, { id, transaction });
        return transaction;
      });
      return { duplicate: duplicates.length > 0 };
    });
  }

  async #record(question: Answer, ask: () => Promise<object>): Promise<void> {
    const { history, simulation } = this.#app;
    const call = { ...question, caller: this.#name, fromMs: simulation.nowMs };
    const answer = await ask().catch((error: unknown) =>
      codeOf(error) === this.#refusal || hasTooManyPartitions(error)
        ? undefined
        : { error: String(error) },
    );
    const list = answer === undefined ? history.refusals : history.calls;
    list.push({ ...call, ...answer, toMs: simulation.nowMs });
  }
}

function addOf({ name }: JobData, options: AddOptions & { readonly delayMs?: number }): Add {
  const { delayMs, id = name, replace = false, unique = false } = options;
  return { kind: "add", id, name, delayMs, replaces: replace, isUnique: unique };
}
