// A program that runs against the active cluster, and moves with it.

import type { ClientRuntime } from "@millrace/runtime";
import type { Simulation } from "@millrace/simulation";
import { brokerLog } from "../../cluster/broker-log.js";
import type { Site } from "../../site.js";
import type { Checker } from "../checker.js";
import type { Fork } from "../guarantees.js";
import { punctualMachine } from "../machines.js";

export interface Context {
  readonly simulation: Simulation;
  readonly checker: Checker;
  readonly log: ((line: string) => void) | undefined;
}

/** One run of an application. */
export interface Run {
  readonly site: Site;
  readonly runtime: ClientRuntime;
  /** Aborts when the application shall stop. */
  readonly signal: AbortSignal;
}

export abstract class Application {
  protected readonly simulation: Simulation;
  protected readonly checker: Checker;
  protected readonly name: string;
  readonly #log: Context["log"];
  #stop: (() => Promise<unknown>) | undefined;

  constructor({ checker, log, simulation }: Context, name: string) {
    this.simulation = simulation;
    this.checker = checker;
    this.name = name;
    this.#log = log;
  }

  start(site: Site): void {
    const machine = punctualMachine(this.simulation, this.name);
    const runtime = machine.runtime(this.#log && { logger: brokerLog(this.name, this.#log) });
    const stopping = new AbortController();
    const running = this.run({ site, runtime, signal: stopping.signal });
    const ended = this.checker.watch(running.then(() => machine.crash()));
    this.#stop = () => {
      stopping.abort();
      return ended;
    };
  }

  async stop(): Promise<void> {
    await this.#stop?.();
  }

  /** Drops the expectations about records that the fork may have lost. */
  fork(_fork: Fork): void {}

  /** Checks the application's results, after the producers have stopped. */
  check(_site: Site): Promise<void> {
    return Promise.resolve();
  }

  protected abstract run(run: Run): Promise<void>;

  /** Repeats a step, with random pauses of this mean, until the signal aborts. */
  protected async repeat(signal: AbortSignal, meanMs: number, step: () => unknown): Promise<void> {
    while (!signal.aborted) {
      await step();
      await this.simulation.sleep(this.simulation.random.below(2 * meanMs));
    }
  }
}
