// The workers of the flights application in a simulated cluster. They start, stop, crash and freeze.

import { AbortSource } from "@millrace/client-core";
import type { SimNode, Simulation } from "@millrace/simulation";
import { memoryStore, type StateStore, type StoreProvider, Streams } from "@millrace/streams";
import { Millrace } from "millrace";
import { Client } from "millrace/internal";
import { describeFlightsApp } from "../../../support/flights/flights.js";
import { bugs, withAborts } from "./planted-bugs.js";
import { describeProbes } from "./row-probes.js";

const MACHINES = 3;
const CHANGE_EVERY_MS = 2_500;
const SESSION_MS = 6_000;
const ABORTED_SHARE = 0.05;

interface Worker {
  readonly app: Streams;
  stop(): Promise<void>;
}

export class Workers {
  /** The error of a worker that should have continued. */
  problem: string | undefined;
  readonly #simulation: Simulation;
  readonly #bootstrap: readonly string[];
  readonly #bug: (typeof bugs)[string];
  readonly #workers = new Map<SimNode, Worker>();
  /** The stores of the first machine outlive its crashes, as files do. */
  readonly #disk = new Map<number, StateStore>();

  constructor(simulation: Simulation, bootstrap: readonly string[], bug: string | undefined) {
    this.#simulation = simulation;
    this.#bootstrap = bootstrap;
    this.#bug = bugs[bug ?? ""] ?? {};
  }

  describe(): string {
    return [...this.#workers]
      .map(([{ name }, { app }]) => `${name}: ${JSON.stringify(app.health())}`)
      .join("\n    ");
  }

  /** Leaves at least one worker running. */
  async churn(forMs: number): Promise<void> {
    const simulation = this.#simulation;
    const { random } = simulation;
    const machines = Array.from({ length: MACHINES }, (_, index) =>
      simulation.node(`worker-${index}`),
    );
    this.#start(machines[0] as SimNode);
    for (const untilMs = simulation.nowMs + forMs; simulation.nowMs < untilMs;) {
      await simulation.sleep(random.float() * 2 * CHANGE_EVERY_MS);
      const machine = machines[random.below(MACHINES)] as SimNode;
      const worker = this.#workers.get(machine);
      const change = random.below(3);
      if (worker === undefined) {
        this.#start(machine);
      } else if (change === 0) {
        machine.pause(random.float() * 2 * SESSION_MS);
      } else {
        if (change === 1) {
          await Promise.race([worker.stop(), simulation.sleep(5_000)]);
        }
        machine.crash();
        this.#workers.delete(machine);
        if (this.#workers.size === 0 || random.below(2) === 0) {
          this.#start(machine);
        }
      }
    }
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#workers.values()].map((worker) => worker.stop()));
  }

  #start(machine: SimNode): void {
    const { random } = this.#simulation;
    const client = new Millrace({ runtime: machine.runtime(), bootstrap: this.#bootstrap });
    const cluster = Client.clusterOf(client);
    const send = withAborts(cluster.request.bind(cluster), () => random.float() < ABORTED_SHARE);
    cluster.request = this.#bug.request?.(send) ?? send;
    const app = new Streams({
      client,
      name: "flights",
      store: this.#storesOf(machine),
      idleMs: Number.POSITIVE_INFINITY,
      commitIntervalMs: 250,
      sessionTimeoutMs: SESSION_MS,
    });
    const stopping = new AbortSource();
    const running = describeProbes(describeFlightsApp(app))
      .run({ signal: stopping.signal })
      .catch((error: unknown) => {
        this.problem ??= `${machine.name} ended: ${String(error)}`;
      });
    const stop = (): Promise<void> => {
      stopping.abort("the worker stops");
      return running;
    };
    this.#workers.set(machine, { app, stop });
  }

  #storesOf({ name }: SimNode): StoreProvider {
    const kept = name === "worker-0" ? this.#disk : undefined;
    return {
      open: (identity) => {
        const store = kept?.get(identity.partition) ?? memoryStore().open(identity);
        kept?.set(identity.partition, store);
        return {
          get position() {
            return store.position;
          },
          get: (operator, key) => store.get(operator, key),
          write: (changes, position) => store.write(changes, position),
          earliest: (operator, count) => store.earliest(operator, count),
          clear: () => store.clear(),
          close: () => undefined,
          ...this.#bug.store?.(store),
        };
      },
    };
  }
}
