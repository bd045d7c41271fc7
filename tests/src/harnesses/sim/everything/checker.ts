// Knows what the applications were promised, and what each restore or promotion may take back.

import type { Simulation } from "@millrace/simulation";
import { Ledger } from "../ledger/ledger.js";
import type { Site } from "../site.js";
import { auditOnce } from "./audit.js";
import { demand, type Fork, Shortfall } from "./guarantees.js";
import { History } from "./history.js";

const CHECK_TIMEOUT_MS = 90_000;
const LOOK_EVERY_MS = 1_000;

export class Checker {
  /** Results that span partitions are not promised for records that were sent before this time. */
  tornAtMs = 0;
  readonly ledger: Ledger;
  readonly #simulation: Simulation;
  readonly #log: ((line: string) => void) | undefined;
  readonly #histories = new Map<string, History>();
  readonly #meanings = new Map<string, string>();
  #failure: { readonly error: unknown } | undefined;

  constructor(simulation: Simulation, log: ((line: string) => void) | undefined) {
    this.ledger = new Ledger(() => simulation.nowMs);
    this.#log = log;
    this.#simulation = simulation;
    simulation.observe(() => {
      if (this.#failure !== undefined) {
        throw this.#failure.error;
      }
    });
  }

  get histories(): History[] {
    return [...this.#histories.values()];
  }

  history(topic: string): History {
    const history = this.#histories.get(topic) ?? new History(this.#simulation, this.ledger, topic);
    this.#histories.set(topic, history);
    return history;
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
    return (
      (this.history(topic).entry(value)?.sentAtMs ?? Number.POSITIVE_INFINITY) >= this.tornAtMs
    );
  }

  /** Compares the logs of a site, before any new write, with what the fork had to keep. */
  async fork(site: Site, fork: Fork, histories = this.histories): Promise<void> {
    const outcomes = [];
    for (const history of histories) {
      outcomes.push(history.fork(await site.records(history.topic), fork));
    }
    const lost = outcomes.flatMap((outcome) => outcome.lost);
    const kept = outcomes.flatMap((outcome) => outcome.kept);
    for (const { acknowledgedAtMs, value } of fork.isOneMoment ? lost : []) {
      const later = kept.find(({ sentAtMs }) => sentAtMs > acknowledgedAtMs);
      const detail = `${value} is lost, and ${later?.value} was sent after its acknowledgement`;
      demand(fork.guarantee, later === undefined, detail);
    }
  }

  /** Waits until the ledger can account for every record of these topics. */
  audit(site: Site, topics: readonly string[] = this.ledger.topics): Promise<void> {
    const open = new Set(topics);
    return this.eventually(() => auditOnce(this.ledger, site, open));
  }

  /** Repeats a check until it has no shortfall. */
  async eventually(check: () => unknown): Promise<void> {
    for (const deadlineMs = this.#simulation.nowMs + CHECK_TIMEOUT_MS; ;) {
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
