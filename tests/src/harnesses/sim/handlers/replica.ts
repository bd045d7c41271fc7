// One process of a user's service, whose handlers behave as the plan says. It uses the public SDK only.

import type { SimNode } from "@millrace/simulation";
import { type Consumer, defineQueue, json, Millrace, type RecordContext } from "millrace";
import {
  COMPUTE_MS_MAX,
  HANDLER_TIMEOUT_MS,
  INPUT,
  isLoop,
  OUTPUT,
  type Plan,
  type PlannedRecord,
} from "./plan.js";
import { UserProcess } from "./user-process.js";
import type { WorkLedger } from "./work-ledger.js";

const STEP_MS = 250;
/** A run may begin a handler at the very end of its slice of time. */
const SLICE_MS_MAX = 10;
const retry = { attempts: 50, backoffMs: 3_000, backoffMaxMs: 3_000 };

export interface Order {
  readonly id: number;
  readonly padding: string;
}

export const orders = defineQueue(INPUT, {
  data: json<Order>(),
  result: json<Order | null>(),
  retry,
});

export interface Service {
  readonly plan: Plan;
  readonly ledger: WorkLedger;
  readonly bootstrap: readonly string[];
}

export class Replica {
  readonly process: UserProcess;
  readonly #service: Service;
  readonly #client: Millrace;
  #reader: Pick<Consumer, "close" | "health"> | undefined;
  #member: Consumer | undefined;
  /** Until then, a `close` that is under way lets the handlers work. */
  #promisedUntilMs = 0;
  #isStopping = false;

  constructor(service: Service, machine: SimNode) {
    this.#service = service;
    this.process = new UserProcess(machine);
    this.#client = new Millrace({ bootstrap: service.bootstrap, runtime: this.process.runtime });
    this.#read().catch((error: unknown) => service.ledger.report("a reader ended", String(error)));
  }

  get isServing(): boolean {
    return this.process.machine.isRunning && !this.#isStopping;
  }

  /** Closes the client and exits. Without a timeout, it first closes the reader without one. */
  async stop(timeoutMs: number | undefined): Promise<void> {
    if (!this.#isStopping) {
      this.#isStopping = true;
      this.#promisedUntilMs = this.process.nowMs + (timeoutMs ?? 0);
    }
    if (timeoutMs === undefined) {
      await this.#reader?.close();
    }
    await this.#client.close({ timeoutMs }).catch(() => undefined);
    this.process.machine.crash();
  }

  /** Faults, slow lines and a blocked loop can all cost a process its partitions or its time. */
  get #isUndisturbed(): boolean {
    const { hasFaults, hasSlowLines } = this.#service.plan;
    return !hasFaults && !hasSlowLines && this.process.longestStallMs < COMPUTE_MS_MAX;
  }

  async #read(): Promise<void> {
    const { concurrency, orderBy, reader } = this.#service.plan;
    const limits = { concurrency, timeoutMs: HANDLER_TIMEOUT_MS, holdAfterTimeout: false };
    const source = { group: "billing", topics: INPUT, from: "earliest" } as const;
    if (reader === "jobs") {
      const worker = this.#client.queue(orders).worker();
      this.#reader = worker;
      return await worker.run(
        async ({ data }, context) => ((await this.#handle(data, context)) ? data : null),
        limits,
      );
    }
    if (reader === "queue" || reader === "queue loop") {
      const worker = this.#client.consumer({ ...source, mode: "queue" });
      this.#reader = worker;
      return await (isLoop(reader)
        ? this.#loop(worker)
        : worker.run((record, context) => this.#handle(record.json() as Order, context), {
            ...limits,
            retry,
          }));
    }
    const member = this.#client.consumer(source);
    const options = { ...limits, orderBy, retry };
    this.#reader = member;
    this.#member = member;
    if (reader === "group loop") {
      return await this.#loop(member);
    }
    if (reader === "group" || reader === "backlog") {
      return await member.run(
        (record, context) => this.#handle(record.json() as Order, context),
        options,
      );
    }
    await member.run(
      async (record, tx) => {
        const order = record.json() as Order;
        tx.send({ topic: OUTPUT, key: `${order.id} begun`, value: "" });
        if (await this.#handle(order, tx)) {
          tx.send({ topic: OUTPUT, key: `${order.id} ended`, value: order.padding });
        }
      },
      { ...options, transactional: true },
    );
  }

  async #loop(records: AsyncIterable<{ json(): unknown }>): Promise<void> {
    for await (const record of records) {
      await this.#handle(record.json() as Order, undefined);
    }
  }

  /** Resolves to whether the work is complete. */
  async #handle({ id }: Order, context: RecordContext | undefined): Promise<boolean> {
    const { ledger, plan } = this.#service;
    const record = plan.records[id] as PlannedRecord;
    const { complete, isFirst } = ledger.start(record);
    // An async handler often computes only after its first `await`.
    await (isFirst ? this.#misbehaveOnce(record) : undefined);
    const isComplete = await this.#work(record, context);
    if (isComplete) {
      complete();
    }
    return isComplete;
  }

  async #misbehaveOnce({ habit, id, partition }: PlannedRecord): Promise<void> {
    if (habit === "fails once") {
      throw new Error(`order ${id} fails`);
    }
    if (habit === "hangs") {
      await this.#hang(id);
    } else if (habit === "seeks") {
      await this.#rebuild(this.#member as Consumer, partition);
    } else if (habit === "closes its client") {
      await this.stop(5_000);
      // The process has exited.
      await this.process.sleep(0);
    }
  }

  async #hang(id: number): Promise<never> {
    await this.process.sleep(HANDLER_TIMEOUT_MS + 1_000);
    if (this.#reader?.health().overdueHandlers === undefined) {
      this.#service.ledger.report("a handler hung unseen", `order ${id}`);
    }
    return await new Promise<never>(() => undefined);
  }

  /** A seek binds the group only once it is committed. */
  async #rebuild(member: Consumer, partition: number): Promise<void> {
    const { ledger } = this.#service;
    const lastStart = ledger.startCount;
    try {
      member.seek(INPUT, partition, 0);
      await member.commit();
      if (member.position(INPUT, partition) !== undefined) {
        ledger.rewind(partition, lastStart);
      }
    } catch {
      // The partition has gone to another member.
    }
  }

  async #work(
    { durationMs, habit, id }: PlannedRecord,
    context: RecordContext | undefined,
  ): Promise<boolean> {
    if (habit === "returns at once") {
      return true;
    }
    if (habit === "blocks the loop") {
      this.#compute(durationMs);
      return true;
    }
    const signal = habit.endsWith("on its signal") ? context?.signal : undefined;
    signal?.addEventListener("abort", () =>
      this.#checkPromise("close aborted a handler early", id),
    );
    if (habit === "returns on its signal") {
      for (let leftMs = durationMs; leftMs > 0; leftMs -= STEP_MS) {
        if (signal?.aborted === true) {
          return false;
        }
        await this.process.sleep(Math.min(leftMs, STEP_MS));
      }
    } else {
      await this.process.sleep(durationMs, signal);
    }
    return true;
  }

  #compute(durationMs: number): void {
    this.process.compute(durationMs);
    const { longestStallMs } = this.process;
    if (longestStallMs > COMPUTE_MS_MAX + SLICE_MS_MAX) {
      this.#service.ledger.report("handlers starved the event loop", `for ${longestStallMs} ms`);
    }
  }

  #checkPromise(problem: string, id: number): void {
    const leftMs = Math.floor(this.#promisedUntilMs - this.process.nowMs);
    if (leftMs > 0 && this.#isUndisturbed) {
      this.#service.ledger.report(problem, `order ${id}, ${leftMs} ms before the timeout`);
    }
  }
}
