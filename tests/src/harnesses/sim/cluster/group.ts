// A consumer group in the simulated cluster: its members process records, fail at some of them and try again, and come and go.

import { Consumer } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import type { SimNode, Simulation } from "@millrace/simulation";
import type { History } from "../../../support/rules/history.js";
import { noteRecord, topic } from "../workload.js";
import { ReaderWitness } from "./witness.js";

export const groupId = "billing";

export interface GroupOptions {
  readonly simulation: Simulation;
  readonly history: History;
  readonly bootstrap: readonly string[];
  /** Another client than the members' own, with a bug. */
  readonly Client: typeof ClusterClient | undefined;
  readonly members: number;
  /** Mean time between two departures. */
  readonly leaveEveryMs: number;
}

interface Member {
  readonly consumer: Consumer;
  readonly running: Promise<void>;
}

/** Handlers that fail the first time. */
const FAILING_SHARE = 0.02;

export class SimGroup {
  /** Of every member there was. */
  readonly names: string[] = [];
  /** What ended a member that should have gone on. */
  problem: string | undefined;
  readonly #options: GroupOptions;
  readonly #machines: readonly SimNode[];
  readonly #members = new Map<SimNode, Member>();
  #isOver = false;
  readonly #churn: Promise<void>;

  constructor(options: GroupOptions) {
    this.#options = options;
    this.#machines = Array.from({ length: options.members }, (_, index) =>
      options.simulation.node(`member-${index + 1}`),
    );
    for (const machine of this.#machines) {
      this.#join(machine);
    }
    this.#churn = this.#comeAndGo();
  }

  /** From now on nobody leaves any more. */
  async settle(): Promise<void> {
    this.#isOver = true;
    await this.#churn;
  }

  /** Each partition is fetched by one member: none is forgotten without a word. */
  isReadingAll(partitionCount: number): boolean {
    const partitions = [...this.#members.values()].flatMap(
      ({ consumer }) => consumer.health().partitions,
    );
    return (
      partitions.length === partitionCount && partitions.every(({ state }) => state === "fetching")
    );
  }

  async stop(): Promise<void> {
    await Promise.all([...this.#members.values()].map(({ consumer }) => consumer.close()));
    await Promise.all([...this.#members.values()].map(({ running }) => running));
  }

  #join(machine: SimNode): void {
    const { bootstrap, Client, history, simulation } = this.#options;
    const name = `${machine.name}.${this.names.length}`;
    this.names.push(name);
    const witness = new ReaderWitness(history, name);
    const cluster = { runtime: machine.runtime(), bootstrap };
    const consumer = new Consumer({
      ...(Client === undefined ? cluster : { client: new Client(cluster) }),
      group: groupId,
      topics: [topic],
      from: "earliest",
      sessionTimeoutMs: 6_000,
      onAssigned: (partitions) => {
        for (const { partition } of partitions) {
          witness.moved(partition);
        }
      },
    });
    const running = consumer
      .run(
        async (record, { attempt }) => {
          if (attempt === 1 && simulation.random.float() < FAILING_SHARE) {
            throw new Error("not this time");
          }
          noteRecord(witness, record.partition, record.offset, record.text() ?? "");
        },
        { retry: { attempts: 100, backoffMs: 20 } },
      )
      .catch((error: unknown) => {
        this.problem ??= `${name} ended: ${String(error)}`;
      });
    this.#members.set(machine, { consumer, running });
  }

  /** Half of them say goodbye. */
  async #comeAndGo(): Promise<void> {
    const { leaveEveryMs, simulation } = this.#options;
    const { random } = simulation;
    for (;;) {
      await simulation.sleep(random.float() * 2 * leaveEveryMs);
      const machine = this.#machines[random.below(this.#machines.length)];
      if (this.#isOver || machine === undefined) {
        return;
      }
      if (random.below(2) === 0) {
        machine.crash();
      } else {
        await Promise.race([this.#members.get(machine)?.consumer.close(), simulation.sleep(5_000)]);
        machine.crash();
      }
      this.#join(machine);
    }
  }
}
