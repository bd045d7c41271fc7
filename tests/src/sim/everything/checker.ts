// Knows what the applications were promised, and what each restore or promotion may take back.

import type { Simulation } from "@millrace/simulation";
import type { Site } from "../mirrors/site.js";
import { demand, type Fork, Shortfall } from "./guarantees.js";
import { Ledger } from "./ledger.js";

const PATIENCE_MS = 90_000;
const LOOK_EVERY_MS = 1_000;

export class Checker {
  /** Results that span partitions are not promised for records that were sent before this time. */
  tornAtMs = 0;
  readonly #simulation: Simulation;
  readonly #log: ((line: string) => void) | undefined;
  readonly #ledgers = new Map<string, Ledger>();
  readonly #meanings = new Map<string, string>();
  #failure: { readonly error: unknown } | undefined;

  constructor(simulation: Simulation, log: ((line: string) => void) | undefined) {
    this.#log = log;
    this.#simulation = simulation;
    simulation.observe(() => {
      if (this.#failure !== undefined) {
        throw this.#failure.error;
      }
    });
  }

  get ledgers(): Ledger[] {
    return [...this.#ledgers.values()];
  }

  ledger(topic: string): Ledger {
    const ledger = this.#ledgers.get(topic) ?? new Ledger(this.#simulation, topic);
    this.#ledgers.set(topic, ledger);
    return ledger;
  }

  /** Ends the seed if work in the background fails. The returned promise never rejects. */
  watch(work: Promise<unknown>): Promise<unknown> {
    return work.catch((error: unknown) => {
      this.#failure ??= { error };
    });
  }

  /** Notes what an id stands for, in any cluster. */
  means(id: string, meaning: string): void {
    const known = this.#meanings.get(id) ?? meaning;
    demand("An id has one meaning", known === meaning, `${id} means ${known} and ${meaning}`);
    this.#meanings.set(id, meaning);
  }

  /** Returns whether results that span partitions are promised for a record. */
  isCovered(topic: string, value: string | null): boolean {
    return (this.ledger(topic).entry(value)?.sentAtMs ?? Number.POSITIVE_INFINITY) >= this.tornAtMs;
  }

  /** Compares the logs of a site, before any new write, with what the fork had to keep. */
  async fork(site: Site, fork: Fork, ledgers = this.ledgers): Promise<void> {
    const outcomes = [];
    for (const ledger of ledgers) {
      outcomes.push(ledger.fork(await site.records(ledger.topic), fork));
    }
    const lost = outcomes.flatMap((outcome) => outcome.lost);
    const kept = outcomes.flatMap((outcome) => outcome.kept);
    for (const { acknowledgedAtMs, value } of fork.isOneMoment ? lost : []) {
      const later = kept.find(({ sentAtMs }) => sentAtMs > acknowledgedAtMs);
      const detail = `${value} is lost, and ${later?.value} was sent after its acknowledgement`;
      demand(fork.guarantee, later === undefined, detail);
    }
  }

  /** Repeats a check until it has no shortfall. */
  async eventually(check: () => unknown): Promise<void> {
    for (const deadlineMs = this.#simulation.nowMs + PATIENCE_MS; ; ) {
      try {
        await check();
        return;
      } catch (error) {
        if (!(error instanceof Shortfall) || this.#simulation.nowMs > deadlineMs) {
          throw error;
        }
        this.#log?.(`             waiting: ${error.message}`);
      }
      await this.#simulation.sleep(LOOK_EVERY_MS);
    }
  }
}
