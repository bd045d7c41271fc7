// One process of a whole service: its client, the work that its readers do, and its shutdown, which it
// holds to the times that the manual promises.

import type { SimNode } from "@millrace/simulation";
import { isMillraceError, Millrace } from "millrace";
import {
  type CloseOptions,
  HANDLER_MS_MAX,
  isMember,
  type PlannedInput,
  type ServicePlan,
} from "./service-plan.js";
import { UserProcess } from "./user-process.js";
import type { WorkLedger } from "./work-ledger.js";

export const RECEIPTS = "receipts";

const LOOP_TIMEOUT_MS = 3_000;
const DEFAULT_TIMEOUT_MS = 33_000;
/** What a silent broker may add to the timeout. */
const SILENT_BROKER_MS = 3_000;
/** For round trips, and for the pause of a broker that the scenario adds to some deploys. */
const SLACK_MS = 1_000;

export interface WholeService {
  readonly plan: ServicePlan;
  readonly ledger: WorkLedger;
  readonly bootstrap: readonly string[];
  /** By id. */
  readonly inputs: readonly PlannedInput[];
}

export class ServiceProcess extends UserProcess {
  readonly service: WholeService;
  readonly client: Millrace;
  #stop: (CloseOptions & { readonly sinceMs: number }) | undefined;
  readonly #onTimeout = new Set<() => void>();

  constructor(service: WholeService, machine: SimNode) {
    super(machine);
    this.service = service;
    this.client = new Millrace({ bootstrap: service.bootstrap, runtime: this.runtime });
  }

  get isServing(): boolean {
    return this.machine.isRunning && this.#stop === undefined;
  }

  /** Closes the client, and exits a moment later. */
  async stop(options: CloseOptions): Promise<void> {
    const { timeoutMs = DEFAULT_TIMEOUT_MS } = options;
    const sinceMs = this.nowMs;
    this.#stop = { ...options, sinceMs };
    this.runtime.clock.setTimer(timeoutMs, () => {
      for (const notify of this.#onTimeout) {
        notify();
      }
    });
    // It rejects if the timeout has left sends unconfirmed.
    await this.client.close(options).catch(() => undefined);
    const tookMs = Math.round(this.nowMs - sinceMs);
    const example = `${tookMs} ms with ${JSON.stringify(options)}`;
    if (tookMs > timeoutMs + SILENT_BROKER_MS + SLACK_MS) {
      this.service.ledger.report("close missed its deadline", example);
    } else if (!this.service.plan.hasFaults && tookMs > this.#neededMs(options)) {
      this.service.ledger.report("close waited for nothing", example);
    }
    await this.sleep(SLACK_MS);
    this.machine.crash();
  }

  /**
   * Does the work of some records, and tells the ledger when that is complete.
   * @param calledAtMs when the SDK called the handler, which may have waited for a broker since
   */
  async work(ids: readonly number[], calledAtMs: number = this.nowMs): Promise<void> {
    const inputs = ids.map((id) => this.service.inputs[id] as PlannedInput);
    const started = inputs.map((input) => this.service.ledger.start(input));
    const [{ durationMs, habit, lateMs, reader }] = inputs as [PlannedInput];
    if (isMember(reader) && calledAtMs > (this.#stop?.sinceMs ?? calledAtMs) + SLACK_MS) {
      this.service.ledger.report("work began during a shutdown", reader.name);
    }
    await new Promise<void>((resolve) => {
      this.runtime.clock.setTimer(durationMs, resolve);
      if (habit === "returns late") {
        this.#onTimeout.add(() => this.runtime.clock.setTimer(lateMs, resolve));
      }
    });
    for (const { complete } of started) {
      complete();
    }
  }

  /** A loop's body, which needs the client at its end. */
  async body(ids: readonly number[], name: string): Promise<void> {
    await this.work(ids);
    try {
      await this.client.producer().send({ topic: RECEIPTS, value: name });
    } catch (error) {
      if (isMillraceError(error) && error.code === "CLOSED" && this.#hasTimeLeft) {
        this.service.ledger.report("close cut a loop's body short", name);
      }
    }
  }

  get #hasTimeLeft(): boolean {
    const { loopTimeoutMs = LOOP_TIMEOUT_MS, sinceMs = 0, timeoutMs } = this.#stop ?? {};
    return this.nowMs < sinceMs + Math.min(loopTimeoutMs, timeoutMs ?? loopTimeoutMs) - 1;
  }

  /** A handler, then a body that began meanwhile, and a listener of each kind. */
  #neededMs({ loopTimeoutMs = LOOP_TIMEOUT_MS }: CloseOptions): number {
    const listenerMs = Math.max(...this.service.plan.readers.map((each) => each.listenerMs));
    return HANDLER_MS_MAX + loopTimeoutMs + 3 * listenerMs + SLACK_MS;
  }
}
