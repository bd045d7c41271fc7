// Two queues on the orders: one has more work than its rate limit allows, and one is paused.

import { QueueConsumer, type QueueRecord } from "@millrace/client-consumer";
import { ClusterClient } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import { peakCount } from "../../../../integration/queues/rate-figures.js";
import type { Site } from "../../site.js";
import { demand, demandSoon, type Fork } from "../guarantees.js";
import { Application, type Run } from "./application.js";

const GUARANTEE = "A queue keeps its pause and its rate limit";
const TOPIC = "orders";
const LIMITED = "couriers";
const PAUSED = "returns";
const LIMIT = { max: 15, perMs: 5_000 };
/** A slow network can deliver one earlier job of each partition late. */
const LATE_JOBS = 2;
/** An immediate promotion keeps the settings that are this much older than its records. */
const SETTINGS_LAG_MS = 10_000;

const isRejected = (offset: number): boolean => offset % 3 === 0;

export class Couriers extends Application {
  /** Infinity while the active cluster may lack the settings. */
  #setAtMs = Number.POSITIVE_INFINITY;
  /** The first cluster had brokers of an older release. */
  #isRefused = false;

  override fork({ isOneMoment, safeBeforeMs }: Fork): void {
    if (this.#setAtMs >= safeBeforeMs - (isOneMoment ? 0 : SETTINGS_LAG_MS)) {
      this.#setAtMs = Number.POSITIVE_INFINITY;
    }
  }

  override async check(site: Site): Promise<void> {
    const records = this.#isRefused ? [] : await site.records(TOPIC);
    for (const { offset, partition } of records.filter((record) => record.offset < 4)) {
      const { state } = await site.admin.queues.job(LIMITED, { topic: TOPIC, partition, offset });
      const [expected, wrong] = isRejected(offset) ? ["failed", "done"] : ["done", "failed"];
      const detail = `${TOPIC}-${partition}@${offset} is ${state}, not ${expected}`;
      demand("A queue finishes every job", state !== wrong, detail);
      demandSoon("A queue finishes every job", state === expected, detail);
    }
  }

  protected async run({ runtime, signal, site }: Run): Promise<void> {
    await this.#configure(site);
    if (this.#isRefused) {
      return;
    }
    const client = new ClusterClient({ runtime, bootstrap: site.host.urls });
    const work = async (group: string, handler: (record: QueueRecord) => unknown) => {
      await using worker = new QueueConsumer({ client, group, topics: TOPIC, mode: "queue" });
      await worker.run(handler, { signal, concurrency: 2 });
    };
    const starts: number[] = [];
    const postponed = new Set<string | null>();
    const deliver = (record: QueueRecord): void => {
      starts.push(this.simulation.nowMs);
      const peak = peakCount(starts, LIMIT.perMs);
      demand(GUARANTEE, peak <= LIMIT.max + LATE_JOBS, `${peak} jobs started in one period`);
      if (!postponed.has(record.text())) {
        postponed.add(record.text());
        void record.postpone({ delayMs: 100 });
      } else if (isRejected(record.offset)) {
        void record.reject();
      }
    };
    await Promise.all([
      work(LIMITED, deliver),
      work(PAUSED, () => demand(GUARANTEE, false, "a paused queue delivered a job")),
    ]);
  }

  async #configure({ admin }: Site): Promise<void> {
    if (this.#isRefused || Number.isFinite(this.#setAtMs)) {
      return;
    }
    try {
      await admin.queues.setRateLimit(LIMITED, LIMIT);
      await admin.queues.pause(PAUSED);
      this.#setAtMs = this.simulation.nowMs;
    } catch (error) {
      this.#isRefused = isMillraceError(error) && error.code === "POLICY_VIOLATION";
      demand(GUARANTEE, this.#isRefused, `the settings were not stored: ${error}`);
    }
  }
}
