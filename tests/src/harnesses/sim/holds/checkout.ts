// A queue with steps, whose jobs charge a card and then finish, fail or wait. It knows which steps
// must still be there, and that no card is charged again unless a retry has accepted that.

import { isMillraceError } from "@millrace/protocol";
import type { Simulation } from "@millrace/simulation";
import { defineQueue, json, type Millrace, originalOf } from "millrace";
import { demand, type Shop } from "./shop.js";

const FAILED_DAYS_MAX = 45;
const RECEIPT = "x".repeat(40_000);

type Fate = "done" | "failed" | "waits";
const payments = defineQueue("payments", {
  data: json<Fate>(),
  steps: true,
  retry: { attempts: 1 },
});

interface Payment {
  /** The charges that it may still make. */
  allowed: number;
  failedOnDay: number | undefined;
  /** Its letter has passed a bound, and no retry has been admitted since. */
  mayBeLost: boolean;
}

export class Checkout {
  readonly #simulation: Simulation;
  readonly #shop: Shop;
  readonly #client: Millrace;
  readonly #open = new Map<string, Payment>();
  #count = 0;

  constructor(simulation: Simulation, shop: Shop, client: Millrace) {
    this.#simulation = simulation;
    this.#shop = shop;
    this.#client = client;
  }

  async pay(fates: readonly Fate[]): Promise<void> {
    for (const fate of fates) {
      const id = `payment-${++this.#count}`;
      this.#open.set(id, { allowed: 1, failedOnDay: undefined, mayBeLost: false });
      await this.#client.queue(payments).add(fate, { id });
    }
    await this.work(false);
  }

  /** @param isMended whether every job succeeds */
  async work(isMended: boolean): Promise<void> {
    const queue = this.#client.queue(payments);
    const worker = queue.worker();
    const repeated: string[] = [];
    void worker.run(async (job) => {
      const payment = this.#open.get(job.jobId);
      await job.step("charge", () => {
        if (payment === undefined || --payment.allowed < 0) {
          repeated.push(job.jobId);
        }
        return RECEIPT;
      });
      if (job.data !== "done" && !isMended) {
        await (job.data === "waits"
          ? job.postpone({ delayMs: "1h" })
          : job.reject(new Error("no stock")));
      } else {
        // Retention may delete an old job as soon as it is done.
        this.#open.delete(job.jobId);
      }
    });
    await this.#simulation.sleep(15_000);
    await worker.close();
    demand(repeated.length === 0, `${repeated[0]} has charged its card again`);
    for (const [id, payment] of this.#open) {
      const job = await queue.job(id);
      if (job.state === "failed" && payment.failedOnDay === undefined) {
        const isLost = job.error?.includes("stored steps") === true;
        demand(!isLost || payment.mayBeLost, `${id} has lost its steps while it was unfinished`);
        payment.failedOnDay = this.#shop.day;
      }
    }
  }

  /** Call it after each change of the day or of the disks. */
  noteBounds(isTight: boolean): void {
    for (const payment of this.#open.values()) {
      const { failedOnDay } = payment;
      payment.mayBeLost ||=
        failedOnDay !== undefined && (isTight || this.#shop.day - failedOnDay >= FAILED_DAYS_MAX);
    }
  }

  /** Retries the failed jobs. A refusal is accepted as a new start, or leaves the letter open. */
  async retry(startsAfresh: boolean): Promise<void> {
    const queue = this.#client.queue(payments);
    for (const [id, payment] of [...this.#open].filter(([, it]) => it.failedOnDay !== undefined)) {
      const outcome = await queue.retry(id).catch((error: unknown) => error);
      const isRefused = isMillraceError(outcome) && outcome.code === "POLICY_VIOLATION";
      demand(
        isRefused ? payment.mayBeLost : outcome === true,
        `the retry of ${id} gives ${String(outcome)}`,
      );
      this.#shop.note(isRefused ? "a retry is refused" : "a retry keeps its steps");
      if (!isRefused || startsAfresh) {
        demand(!isRefused || (await queue.retry(id, { startAfresh: true })), `${id} stays failed`);
        Object.assign(payment, {
          allowed: Number(isRefused),
          failedOnDay: undefined,
          mayBeLost: false,
        });
      }
    }
  }

  /** Sends the letters back as a program does, which no broker can refuse. */
  async sendBack(): Promise<void> {
    const failed = [...this.#open.values()].filter((it) => it.failedOnDay !== undefined);
    if (failed.length > 0) {
      const letters = await this.#client.deadLetters("payments-dead");
      await this.#client.producer().send(letters.open.map((it) => originalOf(it, "payments")));
      await letters.finish(letters.open);
    }
    for (const payment of failed) {
      payment.failedOnDay = undefined;
    }
  }

  async finish(): Promise<void> {
    await this.work(true);
    await this.retry(true);
    await this.work(true);
    demand(
      this.#open.size === 0,
      `these payments are not done: ${[...this.#open.keys()].join(", ")}`,
    );
  }
}
