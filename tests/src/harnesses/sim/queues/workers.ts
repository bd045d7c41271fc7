// The workers of the simulated queue. Some jobs fail once, some always, and the workers get killed.

import {
  type DeadLetterProducer,
  QueueConsumer,
  type QueueRecord,
} from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { Producer } from "@millrace/client-producer";
import type { SimNode, Simulation } from "@millrace/simulation";

export const GROUP = "workers";
export const JOBS = "jobs";
export const DEAD = "jobs-dead";

const WORKERS = 3;
const KILL_EVERY_MS = 2_500;

export interface WorkersOptions {
  readonly simulation: Simulation;
  readonly bootstrap: readonly string[];
  readonly Client: typeof ClusterClient;
  /** Locks cannot get lost, so no two live workers may ever run one job. */
  readonly areLocksSafe: boolean;
}

export class Workers {
  problem: string | undefined;
  /** The jobs whose handler has succeeded. */
  readonly done = new Set<string>();
  readonly #options: WorkersOptions;
  readonly #consumers = new Map<SimNode, QueueConsumer>();
  readonly #running = new Map<string, SimNode>();

  constructor(options: WorkersOptions) {
    this.#options = options;
    for (let number = 0; number < WORKERS; number++) {
      this.#start(options.simulation.node(`worker-${number}`));
    }
  }

  /** Kills and restarts workers until the time is over. */
  async harass(untilMs: number): Promise<void> {
    const { simulation } = this.#options;
    const { random } = simulation;
    while (simulation.nowMs < untilMs) {
      await simulation.sleep(random.below(2 * KILL_EVERY_MS));
      const machine = simulation.node(`worker-${random.below(WORKERS)}`);
      if (random.below(3) === 0) {
        await Promise.race([this.#consumers.get(machine)?.close(), simulation.sleep(3_000)]);
      }
      machine.crash();
      for (const [job] of [...this.#running].filter(([, owner]) => owner === machine)) {
        this.#running.delete(job);
      }
      this.#start(machine);
    }
  }

  async stop(): Promise<void> {
    await Promise.all(Array.from(this.#consumers.values(), (consumer) => consumer.close()));
    for (const machine of this.#consumers.keys()) {
      machine.crash();
    }
  }

  #start(machine: SimNode): void {
    const { bootstrap, Client } = this.#options;
    const runtime = machine.runtime();
    const client = new Client({ runtime, bootstrap });
    const producer = new Producer({ client });
    const outlet: DeadLetterProducer = {
      prepare: () => Promise.resolve(),
      send: (letter) => producer.send(letter),
    };
    const consumer = new QueueConsumer({
      client,
      outlet,
      mode: "queue",
      group: GROUP,
      topics: JOBS,
    });
    this.#consumers.set(machine, consumer);
    const handle = async (record: QueueRecord): Promise<void> => {
      const job = record.text() ?? "";
      if (this.#running.has(job) && this.#options.areLocksSafe) {
        this.problem ??= `two workers run ${job} at once`;
      }
      this.#running.set(job, machine);
      // Some jobs outlast their first lock.
      await runtime.clock.sleep(runtime.random.below(50) === 0 ? 4_000 : runtime.random.below(100));
      this.#running.delete(job);
      if (job.endsWith("13") || (job.endsWith("7") && record.attempt === 1)) {
        throw new Error("the job fails");
      }
      this.done.add(job);
    };
    consumer
      .run(handle, { concurrency: 8, retry: { attempts: 3, backoffMs: 200 }, deadLetter: DEAD })
      .catch((error: unknown) => {
        this.problem ??= `a run ended: ${String(error)}`;
      });
  }
}
