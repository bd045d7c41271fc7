// Keeps a broker alive on a simulated machine, as an init system would: starts it, starts it again when it
// stopped by itself or was killed. Nothing here waits for a dead process: its promises stay pending for ever.

import { parseBrokerConfig } from "@millrace/broker";
import type { Logger, ServerRuntime } from "@millrace/runtime";
import { type Node, type NodeConfig, type StartNodeOptions, startNode } from "@millrace/server";
import type { CrashOptions, SimNode, Simulation } from "@millrace/simulation";
import { withMethod } from "./cluster/planted-bugs.js";
import { type PlantedBug, plant, plantedProducerState } from "./planted-bugs.js";
import { watchingWakeUps } from "./wake-ups.js";

export const brokerPort = 9092;

export interface BrokerHostOptions {
  readonly simulation: Simulation;
  readonly machine: SimNode;
  readonly bug?: PlantedBug | undefined;
  /** The broker's configuration, by dotted keys. */
  readonly broker: Readonly<Record<string, string>>;
  /** What differs from a node alone with the id 1. */
  readonly node?: Partial<NodeConfig> | undefined;
  /** Bugs between the parts of a node. */
  readonly planted?: Pick<StartNodeOptions, "changeBroker" | "createProducerState"> | undefined;
  /** Stands between each new process and its runtime: to count, or to spoil something. */
  readonly decorate?: ((runtime: ServerRuntime) => ServerRuntime) | undefined;
}

export class BrokerHost {
  /** How often a broker stopped because of a fault of its disk. */
  failures = 0;
  /** Starts that ended with an error; the last one's text. */
  failedStarts = 0;
  lastProblem = "";
  /** An operator's changes to the command that starts the broker. */
  changes: Partial<NodeConfig> = {};
  readonly #options: BrokerHostOptions;
  #life = 0;
  #node: Node | undefined;

  constructor(options: BrokerHostOptions) {
    this.#options = options;
  }

  get isServing(): boolean {
    return this.#node !== undefined;
  }

  /** The node that serves now. */
  get node(): Node | undefined {
    return this.#node;
  }

  start(): void {
    const life = ++this.#life;
    const { machine, bug, decorate = (runtime) => runtime } = this.#options;
    const runtime: ServerRuntime = decorate(plant(machine.runtime(), bug));
    startNode({
      runtime: {
        ...runtime,
        logger: this.#watchInvariants(runtime.logger),
        diagnostics: watchingWakeUps(runtime, (error) => this.#failSimulation(error)),
      },
      config: {
        dataDirectory: "/data",
        host: this.#options.machine.name,
        port: brokerPort,
        nodeId: 1,
        broker: parseBrokerConfig(this.#options.broker),
        softwareVersion: "simulated",
        ...this.#options.node,
        ...this.changes,
      },
      createProducerState: plantedProducerState(this.#options.bug),
      ...this.#options.planted,
    }).then(
      (node) => {
        if (life !== this.#life) {
          return;
        }
        this.#node = node;
        void node.failed.then((error) => this.#ended(life, "failed", error));
      },
      (error: unknown) => this.#ended(life, "failedStart", error),
    );
  }

  /** Ends the process or the machine, now; it is started again after `downMs`. `whileDown`: what happens to its disk. */
  crash(options: CrashOptions, downMs: number, whileDown: () => void = () => {}): void {
    this.#options.machine.crash(options);
    whileDown();
    this.#down(downMs);
  }

  /** Asks the broker to stop, as SIGTERM does, and starts it again `downMs` after it has. */
  stop(downMs: number): void {
    const life = this.#life;
    void this.#node?.stop().then(() => {
      if (life === this.#life) {
        this.crash({}, downMs);
      }
    });
  }

  /** A broker survives a broken invariant in a request, and logs it. The simulation must fail. */
  #watchInvariants(logger: Logger): Logger {
    const error: Logger["error"] = (fields, message) => {
      logger.error(fields, message);
      const cause = fields["error"];
      if (cause instanceof Error && cause.name === "InvariantViolation") {
        this.#failSimulation(cause);
      }
    };
    const child: Logger["child"] = (fields) => this.#watchInvariants(logger.child(fields));
    return withMethod(withMethod(logger, "error", error), "child", child);
  }

  #failSimulation(error: Error): void {
    this.#options.simulation.observe(() => {
      throw error;
    });
  }

  #ended(life: number, how: "failed" | "failedStart", error: unknown): void {
    if (life !== this.#life) {
      return;
    }
    this.lastProblem = String(error);
    if (how === "failed") {
      this.failures++;
    } else {
      this.failedStarts++;
    }
    // The program ends; its page cache stays.
    this.#options.machine.crash({});
    this.#down(500);
  }

  #down(downMs: number): void {
    const life = ++this.#life;
    this.#node = undefined;
    void this.#options.simulation.sleep(downMs).then(() => {
      if (life === this.#life) {
        this.start();
      }
    });
  }
}
