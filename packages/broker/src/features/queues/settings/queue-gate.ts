// Applies a group's pause and rate limit to all its queues on this node. Under a limit, one fetch at
// a time gets permits from the coordinator, and uses them at once. The gate also keeps the queue's
// other settings at hand, and wakes the queues when one changes.

import { type QueueSettingValues, rateLimitText } from "@millrace/controller";
import type { ResponseOf } from "@millrace/protocol";
import type { Timer } from "@millrace/runtime";
import { jobClock } from "@millrace/runtime";
import { within } from "../../../util/within.js";
import type { QueueStoreServices } from "../storage/queue-store.js";
import type { QueueSettings } from "./queue-settings.js";

export interface GatedQueue {
  /** Returns whether a fetch was woken. */
  wake(): boolean;
}

type Permits = ResponseOf<"queuePermits">;

const REQUEST_TIMEOUT_MS = 1_000;
const RETRY_MS = 100;
/** A worker that is short of permits gets this long to ask again before its silence counts. */
const ASK_AGAIN_MS = 10_000;

export class QueueGate {
  values: QueueSettingValues;
  readonly #services: QueueStoreServices;
  readonly #groupId: string;
  readonly #settings: QueueSettings;
  readonly #work: { readonly operation: string; readonly subject: string };
  /** The open queues. The one that was served last comes last. */
  readonly #queues = new Set<GatedQueue>();
  #isBusy = false;
  /** Runs until the coordinator has permits again. */
  #rest: Timer | undefined;
  #unreturned = 0;
  /** Whether the last request got fewer permits than it wanted. */
  #wasShort = false;
  #shortUntilMs = Number.NEGATIVE_INFINITY;

  constructor(services: QueueStoreServices, groupId: string, settings: QueueSettings) {
    this.#services = services;
    this.#groupId = groupId;
    this.#settings = settings;
    this.#work = { operation: "getting permits of a queue's rate limit", subject: groupId };
    this.values = settings.values;
  }

  get isOfWakes(): boolean {
    return this.#settings.isOfWakes;
  }

  get isLimited(): boolean {
    return this.values.rateLimit !== null;
  }

  /** Whether a fetch may try to take records. The gate wakes the queues when it opens. */
  get isOpen(): boolean {
    return !this.values.paused && (!this.isLimited || (!this.#isBusy && this.#rest === undefined));
  }

  /** Whether jobs wait for the rate limit. The gate is also open between a worker's requests for permits. */
  get isShortOfPermits(): boolean {
    const nowMs = jobClock(this.#services.runtime.clock).monotonicMs();
    return this.isLimited && (!this.isOpen || nowMs < this.#shortUntilMs);
  }

  get isUnused(): boolean {
    return this.#queues.size === 0;
  }

  add(queue: GatedQueue): void {
    this.#queues.add(queue);
  }

  remove(queue: GatedQueue): void {
    this.#queues.delete(queue);
    if (this.isUnused) {
      this.#services.runtime.stalls?.resolved(this.#work);
    }
  }

  /** Reads the settings again. */
  refresh(): void {
    const [before, values] = [this.values, this.#settings.values];
    this.values = values;
    if (
      values.paused !== before.paused ||
      rateLimitText(values.rateLimit) !== rateLimitText(before.rateLimit)
    ) {
      this.#services.runtime.stalls?.resolved(this.#work);
      this.#shortUntilMs = Number.NEGATIVE_INFINITY;
      this.#endRest();
    } else if (values !== before) {
      this.#wake();
    }
  }

  /** Moves the queue behind the others. */
  served(queue: GatedQueue): void {
    if (this.isLimited && this.#queues.delete(queue)) {
      this.#queues.add(queue);
    }
  }

  /** Returns those of the queues that are open, the one that has waited longest first. */
  inTurn<Queue extends GatedQueue>(queues: readonly Queue[]): Queue[] {
    const given = new Set<GatedQueue>(queues);
    return [...this.#queues].filter((queue): queue is Queue => given.has(queue));
  }

  /**
   * Asks for permits, and calls `use` with their number. `use` resolves to the number of records
   * that it has locked. The gate is closed meanwhile.
   */
  async withPermits(wanted: number, use: (granted: number) => Promise<number>): Promise<void> {
    this.#isBusy = true;
    try {
      const { granted, waitMs } = await this.#ask(wanted, 0);
      this.#noteShortage(waitMs > 0);
      if (waitMs > 0) {
        this.#rest = jobClock(this.#services.runtime.clock).setTimer(waitMs, () => this.#endRest());
      }
      this.giveBack(granted - (await use(granted)));
    } finally {
      this.#isBusy = false;
      this.#wake();
    }
  }

  /** Returns permits that started no job. Those of one turn of the event loop share a request. */
  giveBack(count: number): void {
    if (count === 0 || !this.isLimited) {
      return;
    }
    if (this.#unreturned === 0) {
      this.#services.runtime.clock.defer(() => {
        void this.#ask(0, this.#unreturned).then(() => this.#endRest());
        this.#unreturned = 0;
      });
    }
    this.#unreturned += count;
  }

  /** A permit that was awaited has left the bucket empty, so the next one is an interval away. */
  #noteShortage(isShort: boolean): void {
    const { rateLimit } = this.values;
    const emptyMs = this.#wasShort && rateLimit !== null ? rateLimit.perMs / rateLimit.max : 0;
    const nowMs = jobClock(this.#services.runtime.clock).monotonicMs();
    this.#shortUntilMs = nowMs + (isShort ? ASK_AGAIN_MS : emptyMs);
    this.#wasShort = isShort;
  }

  #endRest(): void {
    this.#rest?.cancel();
    this.#rest = undefined;
    this.#wake();
  }

  #wake(): void {
    for (const queue of this.#queues) {
      if (queue.wake() && this.isLimited) {
        return;
      }
    }
  }

  /** Never rejects: without the coordinator there are no permits. */
  async #ask(wanted: number, returned: number): Promise<Permits> {
    try {
      const { clock } = this.#services.runtime;
      const permits = await within(clock, REQUEST_TIMEOUT_MS, this.#request(wanted, returned));
      this.#services.runtime.stalls?.resolved(this.#work);
      return permits;
    } catch (error) {
      if (wanted > 0 && !this.isUnused) {
        this.#services.runtime.stalls?.retrying(this.#work, error);
      }
      return { granted: 0, waitMs: RETRY_MS };
    }
  }

  async #request(wanted: number, returned: number): Promise<Permits> {
    const { controller, groups, nodes } = this.#services;
    const groupId = this.#groupId;
    const { rateLimit } = this.values;
    if (rateLimit === null) {
      return { granted: wanted, waitMs: 0 };
    }
    const request = { groupId, nodeId: controller.nodeId, rateLimit, wanted, returned };
    const options = { channel: "control", timeoutMs: REQUEST_TIMEOUT_MS } as const;
    const coordinatorId = await groups.locate(groupId);
    return (await nodes.request(coordinatorId, "queuePermits", request, options)).body;
  }
}
