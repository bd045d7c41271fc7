// Indexes the keys of the records that a replica has only in the object store. It works in the
// background, so that no request has to wait for that download when the replica leads.

import { isMillraceError } from "@millrace/protocol";
import { yieldToEventLoop } from "@millrace/runtime";
import type { NameIndex } from "@millrace/storage";
import type { WholeLog } from "../whole-log.js";
import type { BrokerNames } from "./broker-names.js";

const RETRY_MS = 2_000;
/** Each attempt downloads the damaged block again. */
const DAMAGE_RETRY_MS = 60_000;
/** Health reports a download that brings nothing for this long. */
const STALL_MS = 10_000;

export class TierBackfill {
  readonly #log: WholeLog;
  readonly #index: NameIndex;
  readonly #broker: BrokerNames;
  #isStarted = false;
  /** Undefined unless it is this partition's turn. */
  #progressAtMs: number | undefined;
  #retryAtMs = 0;
  #hasMetDamage = false;

  constructor(log: WholeLog, index: NameIndex, broker: BrokerNames) {
    this.#log = log;
    this.#index = index;
    this.#broker = broker;
  }

  /** Whether the index lacks tiered records, and waiting will cure that. */
  get isPending(): boolean {
    return this.#hasGap && !this.#hasMetDamage;
  }

  /** Runs once a second. */
  maintain(): void {
    const { backfills, runtime } = this.#broker;
    if (this.#progressAtMs !== undefined && this.#nowMs - this.#progressAtMs >= STALL_MS) {
      runtime.stalls?.retrying(this.#work, "the object store does not respond");
    }
    if (!this.#isStarted && this.#retryAtMs <= this.#nowMs && this.#hasGap) {
      this.#isStarted = true;
      void backfills.run(() => this.#run());
    }
  }

  get #hasGap(): boolean {
    const { config, state } = this.#log.local;
    const isKept = config.hasKeyIndex === true && state === "online" && !this.#index.isClosed;
    return isKept && this.#log.isRemote(this.#index.coveredTo(0));
  }

  get #nowMs(): number {
    return this.#broker.runtime.clock.monotonicMs();
  }

  get #work(): { readonly operation: string; readonly subject: string } {
    const { partition, topic } = this.#log.local;
    return { operation: "indexing the keys of tiered records", subject: `${topic}-${partition}` };
  }

  async #run(): Promise<void> {
    const { clock, logger, stalls } = this.#broker.runtime;
    const work = this.#work;
    try {
      await this.#index.load();
      for (let steps = 0; this.#hasGap; steps++) {
        this.#progressAtMs = this.#nowMs;
        const offset = this.#index.coveredTo(0);
        await this.#index.extendAt(offset);
        this.#hasMetDamage = false;
        stalls?.resolved(work);
        if (steps === 0) {
          const endOffset = this.#log.localStartOffset;
          logger.info({ subject: work.subject, offset, endOffset }, work.operation);
        }
        await yieldToEventLoop(clock);
      }
    } catch (error) {
      this.#hasMetDamage = isMillraceError(error) && error.code === "PARTITION_QUARANTINED";
      this.#retryAtMs = this.#nowMs + (this.#hasMetDamage ? DAMAGE_RETRY_MS : RETRY_MS);
      stalls?.retrying(work, error);
    } finally {
      this.#isStarted = false;
      this.#progressAtMs = undefined;
    }
  }
}
