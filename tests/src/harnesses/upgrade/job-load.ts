// The jobs of a rolling upgrade. The SDKs of several releases add, run, await and remove the jobs of one
// queue. Afterwards each of them must give the right outcome of every job.

import { setTimeout as sleep } from "node:timers/promises";
import { silentLogger } from "@millrace/runtime";
import type { Millrace, Queue } from "millrace";
import { load } from "../../integration/releases/checkout.js";

const PAUSE_MS = 50;
const WORK_MS = 30;
const RESULT_TIMEOUT_MS = 60_000;
const SHOWN_PROBLEMS = 20;

/** The parked queue has no worker until the end, so its jobs and removals wait through the upgrade. */
const kinds = [
  { queue: "busy" },
  { queue: "busy", delayMs: 200 },
  { queue: "busy", fails: true },
  { queue: "busy", isRemoved: true },
  { queue: "parked" },
  { queue: "parked", isRemoved: true },
  { queue: "parked", isRemoved: true, delayMs: 2_000 },
] as const;

interface Kind {
  readonly queue: "busy" | "parked";
  readonly delayMs?: number;
  readonly fails?: boolean;
  readonly isRemoved?: boolean;
}

interface Data extends Kind {
  readonly name: string;
}

interface Job extends Data {
  readonly jobId: string;
  /** The states in which it may end. */
  readonly ends: readonly string[];
}

interface Side extends Record<Kind["queue"], Queue<Data, Data, string>> {
  readonly checkout: string;
  readonly client: Millrace;
}

const statesByCode: Record<string, string> = { JOB_FAILED: "failed", JOB_REMOVED: "removed" };

async function connect(checkout: string, urls: readonly string[]): Promise<Side> {
  const sdk = await load(checkout, "apps/sdk");
  const client = new sdk.Millrace({ bootstrap: [...urls], logger: silentLogger });
  const options = { data: sdk.json<Data>(), result: sdk.json<string>(), retry: { attempts: 1 } };
  const open = async (name: string): Promise<Side["busy"]> => {
    await client.admin().createTopic(name, { partitions: 3, ifNotExists: true });
    const queue = client.queue(sdk.defineQueue(name, options));
    await queue.ready();
    return queue;
  };
  return { checkout, client, busy: await open("busy"), parked: await open("parked") };
}

export class JobLoad {
  readonly #sides: Side[] = [];
  readonly #jobs: Job[] = [];
  readonly #started = new Set<string>();
  readonly #problems: string[] = [];
  readonly #sending: Promise<void>[] = [];
  readonly #waits: Promise<void>[] = [];
  #isSending = true;

  /** Lets the SDK of a checkout add and run jobs from now on. */
  async join(checkout: string, urls: readonly string[]): Promise<void> {
    const side = await connect(checkout, urls);
    this.#sides.push(side);
    this.#work("busy", [side]);
    this.#sending.push(this.#send(side));
  }

  /** Prints the verdict, and resolves to whether every job has its outcome. */
  async finish(): Promise<boolean> {
    this.#isSending = false;
    await Promise.all(this.#sending);
    await Promise.all(this.#waits);
    this.#work("parked", this.#sides);
    for (const job of this.#jobs) {
      await Promise.all(this.#sides.map((side) => this.#checkResult(side, job)));
    }
    for (const job of this.#jobs) {
      for (const side of this.#sides) {
        this.#check(side, job, (await side[job.queue].job(job.jobId)).state, "job");
      }
      if (job.queue === "parked" && job.isRemoved && this.#started.has(job.name)) {
        this.#problems.push(`${JSON.stringify(job)} ran after its removal`);
      }
    }
    await Promise.all(this.#sides.map(({ client }) => client.close()));
    const counts = ["done", "failed", "removed"].map(
      (state) => this.#jobs.filter(({ ends }) => ends[0] === state).length,
    );
    console.log(
      `jobs of ${this.#sides.length} SDKs: ${counts[0]} results, ${counts[1]} failures, ${counts[2]} removals, ${this.#problems.length} wrong`,
    );
    for (const problem of this.#problems.slice(0, SHOWN_PROBLEMS)) {
      console.log(`  ${problem}`);
    }
    return this.#problems.length === 0 && !counts.includes(0);
  }

  #work(queue: Kind["queue"], sides: readonly Side[]): void {
    const handle = async ({ data }: { readonly data: Data }): Promise<string> => {
      this.#started.add(data.name);
      await sleep(WORK_MS);
      if (data.fails) {
        throw new Error("declined");
      }
      return data.name;
    };
    for (const side of sides) {
      side[queue]
        .work(handle, { concurrency: 10 })
        .catch((error: unknown) => this.#problems.push(`a worker of ${side.checkout}: ${error}`));
    }
  }

  async #send(side: Side): Promise<void> {
    for (let turn = 0; this.#isSending; turn++) {
      const data = { ...(kinds[turn % kinds.length] as Kind), name: crypto.randomUUID() };
      await this.#add(side, data, turn % 2 === 0 ? data.name : undefined).catch((error: unknown) =>
        this.#problems.push(`${JSON.stringify(data)} of ${side.checkout}: ${error}`),
      );
      await sleep(PAUSE_MS);
    }
  }

  async #add(side: Side, data: Data, id: string | undefined): Promise<void> {
    const queue = side[data.queue];
    const { jobId } = await queue.add(data, { id, delayMs: data.delayMs });
    let ends = [data.fails ? "failed" : "done"];
    if (data.isRemoved) {
      // A removal that is repeated after a lost response gives false.
      const isRemoved = await queue.remove(jobId).catch((error) =>
        // The job has become due during a restart. No other job has its id, so a new call is safe.
        error.code === "REMOVAL_OUTCOME_UNKNOWN" ? queue.remove(jobId) : Promise.reject(error),
      );
      const isCertain = isRemoved || data.queue === "parked";
      ends = isCertain ? ["removed"] : ["done", "removed"];
    }
    const job = { ...data, jobId, ends };
    this.#jobs.push(job);
    if (data.queue === "busy") {
      this.#waits.push(this.#checkResult(side, job));
    }
  }

  async #checkResult(side: Side, job: Job): Promise<void> {
    const state = await side[job.queue].result(job.jobId, { timeoutMs: RESULT_TIMEOUT_MS }).then(
      (value) => (value === job.name ? "done" : `the result of ${value}`),
      (error: Error & { readonly code: string }) => statesByCode[error.code] ?? String(error),
    );
    this.#check(side, job, state, "result");
  }

  #check({ checkout }: Side, job: Job, state: string, call: string): void {
    if (!job.ends.includes(state)) {
      this.#problems.push(`${JSON.stringify(job)}: ${call} of ${checkout} gave ${state}`);
    }
  }
}
