// Clients, a coordinator and partitions, from one seed: requests are late, lost and repeated, the
// coordinator's log refuses and takes back, its leader changes, clients die, and some take over
// from each other. Afterwards `run` reports the errors in what readers see.

import { Shard } from "@millrace/coordinator";
import { isMillraceError, MillraceError } from "@millrace/protocol";
import {
  createTransactionMachine,
  type Marker,
  TransactionCoordinator,
  type TransactionMachine,
  type TransactionName,
  type TransactionsConfig,
} from "@millrace/transactions";
import { createModelRuntime, ModelLog } from "../coordinator/index.js";
import { ModelPartition, type PartitionBugs } from "./model-partition.js";

const TOPIC_ID = "3f0a7c52-9d1e-4b68-8a35-c2e4f6071b9d";
const PARTITIONS = 3;
const CLIENTS = 3;
const STEPS = 250;
/** Seconds at the end in which nothing fails: more than the longest timeout. */
const CALM_ROUNDS = 30;
const TIMEOUT_MS = 10_000;

export interface Bugs extends PartitionBugs {
  readonly machine?: ((machine: TransactionMachine) => TransactionMachine) | undefined;
  /** Selects the partitions that get markers. */
  readonly marks?: (partition: number) => boolean;
}

/** A client's knowledge of one of its transactions. */
interface Told {
  readonly values: readonly (readonly [partition: number, value: string])[];
  readonly outcome: "committed" | "rolled back" | "unknown";
}

export class ModelWorld {
  readonly #log = new ModelLog();
  readonly #runtime;
  readonly #bugs: Bugs;
  readonly #config: Partial<TransactionsConfig>;
  readonly #partitions: readonly ModelPartition[];
  readonly #told: Told[] = [];
  /** Requests and responses in flight. */
  readonly #messages: (() => void)[] = [];
  #coordinator: TransactionCoordinator | undefined;
  #isCalm = false;
  #lastId = 0;
  #lastValue = 0;

  constructor(seed: number, bugs: Bugs = {}, config: Partial<TransactionsConfig> = {}) {
    this.#runtime = createModelRuntime(seed);
    this.#bugs = bugs;
    this.#config = { firstEpoch: 32_760, idleMs: 60_000, ...config };
    this.#partitions = Array.from(
      { length: PARTITIONS },
      (_, number) => new ModelPartition(number, bugs),
    );
  }

  /** Transactions that came to an end. */
  get count(): number {
    return this.#told.length;
  }

  /** @returns what is wrong; undefined: nothing */
  async run(): Promise<string | undefined> {
    await this.#lead();
    let areDone = false;
    void Promise.all(Array.from({ length: CLIENTS }, () => this.#client())).then(() => {
      areDone = true;
    });
    for (let step = 0; step < STEPS; step++) {
      await this.#step();
    }
    this.#isCalm = true;
    this.#log.refusal = undefined;
    const isOver = (): boolean =>
      areDone && this.#messages.length === 0 && this.#partitions.every(({ hasOpen }) => !hasOpen);
    for (let round = 0; round < CALM_ROUNDS && !isOver(); round++) {
      this.#deliverAll();
      await this.#commit();
      this.#runtime.clock.advance(1_000);
      await this.#commit();
    }
    this.#coordinator?.stop();
    return areDone ? this.#problem() : "a client never hears of its transaction";
  }

  #problem(): string | undefined {
    const stuck = this.#partitions.find(({ hasOpen }) => hasOpen);
    if (stuck !== undefined) {
      return `readers of partition ${stuck.number} stand still`;
    }
    for (const { values, outcome } of this.#told) {
      const counts = values.map(
        ([number, value]) =>
          this.#partitions[number]?.committed.filter((each) => each === value).length ?? 0,
      );
      const isWhole = new Set(counts).size <= 1;
      const isDoubled = counts.some((count) => count > 1);
      const isRight =
        outcome === "unknown" || counts.every((count) => count === Number(outcome === "committed"));
      if (!isWhole || isDoubled || !isRight) {
        return `a transaction is ${outcome} for its client, and its records are there ${counts.join(", ")} times`;
      }
    }
    return undefined;
  }

  async #lead(): Promise<void> {
    const { clock, logger } = this.#runtime;
    this.#coordinator?.stop();
    const shard = new Shard({ runtime: this.#runtime, log: this.#log, maxBatchBytes: 10_000 });
    const machine = createTransactionMachine(this.#config);
    const coordinator = new TransactionCoordinator({
      shard,
      clock,
      logger,
      machine: this.#bugs.machine?.(machine) ?? machine,
      writeMarker: ({ partition }, marker) => this.#ask(async () => this.#mark(partition, marker)),
    });
    await shard.load();
    this.#coordinator = coordinator;
    void coordinator.run();
  }

  #mark(partition: number, marker: Marker): void {
    if (this.#bugs.marks?.(partition) !== false) {
      this.#partitions[partition]?.mark(marker);
    }
  }

  /** A request over the network: late, lost or repeated, and so may its response be. */
  #ask<T>(serve: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const deliver = (): void => {
        const answered = serve();
        answered.catch(() => undefined);
        if (this.#happens(0.1)) {
          reject(new MillraceError("NETWORK_EXCEPTION"));
        } else {
          answered.then(
            (answer) => this.#messages.push(() => resolve(answer)),
            (error: Error) => this.#messages.push(() => reject(error)),
          );
        }
      };
      this.#messages.push(deliver);
      if (this.#happens(0.2)) {
        this.#messages.push(deliver);
      }
    });
  }

  #happens(probability: number): boolean {
    return !this.#isCalm && this.#runtime.random.float() < probability;
  }

  async #step(): Promise<void> {
    const { clock, random } = this.#runtime;
    const dice = random.below(100);
    if (dice < 60) {
      this.#messages.splice(random.below(this.#messages.length), 1)[0]?.();
    } else if (dice < 85) {
      await this.#commit();
    } else if (dice < 89) {
      this.#log.takeBack(random.below(2));
    } else if (dice < 91) {
      this.#log.changeLeader(random.below(2));
      await this.#lead();
    } else if (dice < 92) {
      clock.advance(TIMEOUT_MS);
    } else {
      clock.advance(random.below(300));
    }
    await this.#settled();
  }

  #deliverAll(): void {
    for (const deliver of this.#messages.splice(0)) {
      deliver();
    }
  }

  async #commit(): Promise<void> {
    await this.#settled();
    this.#runtime.clock.settle();
    this.#log.commit();
    await this.#settled();
  }

  async #settled(): Promise<void> {
    for (let turn = 0; turn < 12; turn++) {
      await Promise.resolve();
    }
  }

  /** Runs transactions, one after the other, as long as there is trouble. */
  async #client(): Promise<void> {
    let producer: TransactionName | undefined;
    while (!this.#isCalm) {
      producer ??= await this.#register();
      const next: number | null | undefined =
        producer === undefined ? undefined : await this.#transaction(producer);
      producer =
        producer === undefined || next === null || next === undefined
          ? undefined
          : { producerId: producer.producerId, epoch: next };
    }
  }

  /** A client of Millrace, or one of Kafka with the transactional id that others have, too. */
  async #register(): Promise<TransactionName | undefined> {
    const producerId = ++this.#lastId;
    const client = { owner: "", clientId: null, timeoutMs: TIMEOUT_MS };
    const takeOver = { ...client, transactionalId: "billing", former: null };
    const isNew = this.#runtime.random.below(3) > 0;
    try {
      return await this.#ask(() =>
        isNew
          ? this.#submit({ kind: "register", ...client, producerId })
          : // A repeated request gets another new id.
            this.#submit({ kind: "takeOver", ...takeOver, newId: ++this.#lastId }),
      );
    } catch {
      return undefined;
    }
  }

  /** @returns the epoch of the next one; null or undefined: it needs another id */
  async #transaction(name: TransactionName): Promise<number | null | undefined> {
    const { random } = this.#runtime;
    const values = Array.from(
      { length: 1 + random.below(4) },
      () => [random.below(PARTITIONS), `value ${++this.#lastValue}`] as const,
    );
    const sent = await Promise.all(
      values.map(([partition, value], sequence) =>
        this.#send(partition, { ...name, sequence, value }),
      ),
    );
    if (this.#happens(0.1)) {
      // The client dies.
      this.#told.push({ values, outcome: "rolled back" });
      return undefined;
    }
    const isCommit = sent.every((isThere) => isThere) && random.below(4) > 0;
    for (;;) {
      try {
        const { nextEpoch } = await this.#ask(() =>
          this.#submit({ kind: "end", owner: "", ...name, isCommit }),
        );
        this.#told.push({ values, outcome: isCommit ? "committed" : "rolled back" });
        return nextEpoch;
      } catch (error) {
        const code = isMillraceError(error) ? error.code : "";
        if (code === "TRANSACTION_ABORTABLE") {
          this.#told.push({ values, outcome: "rolled back" });
          return undefined;
        }
        if (!isMillraceError(error) || !error.retriable) {
          this.#told.push({ values, outcome: "unknown" });
          return undefined;
        }
      }
    }
  }

  /** Whether the record is stored. */
  async #send(
    partition: number,
    record: Parameters<ModelPartition["append"]>[0],
  ): Promise<boolean> {
    const { epoch, producerId } = record;
    const partitions = [{ topicId: TOPIC_ID, partitions: [partition] }];
    const join = (): Promise<unknown> =>
      this.#ask(() => this.#submit({ kind: "join", owner: "", producerId, epoch, partitions }));
    for (;;) {
      try {
        await this.#ask(async () => this.#partitions[partition]?.append(record, join));
        return true;
      } catch (error) {
        if (!isMillraceError(error) || !error.retriable) {
          return false;
        }
      }
    }
  }

  #submit: TransactionCoordinator["submit"] = (command) =>
    (this.#coordinator as TransactionCoordinator).submit(command);
}
