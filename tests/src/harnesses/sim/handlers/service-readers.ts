// The kinds of readers of a whole service. They use the public SDK only, as its guides show it.

import { isMillraceError, json, type TypedConsumer, type TypedConsumerOptions } from "millrace";
import {
  type Kind,
  lettersOf,
  outputOf,
  type PlannedInput,
  type PlannedReader,
} from "./service-plan.js";
import type { ServiceProcess } from "./service-process.js";

export const WATCHED_KEY = "watched";

const VISITOR_COUNT = 6;
/** The lists that may still come after an invalid record was met. */
const LISTS_BEFORE_ERROR_MAX = 2;
/** `onLost` has been called after this time, also behind slow listeners. */
const LOSS_KNOWN_MS = 5_000;
const retry = { attempts: 1_000, backoffMs: 100, backoffMaxMs: 100 };

type Member = TypedConsumer<unknown, number>;
type Place = { readonly partition: number; readonly offset: number };

export class ServiceReader {
  readonly #process: ServiceProcess;
  readonly #plan: PlannedReader;
  readonly #onMember: (member: Member) => void;
  #lossCount = 0;
  /** The invalid record that a poll has met, and the number of lists since. */
  #invalid: (Place & { readonly id: number; lists: number }) | undefined;

  /** @param onMember gets each member of a group before it reads */
  constructor(process: ServiceProcess, plan: PlannedReader, onMember: (member: Member) => void) {
    this.#process = process;
    this.#plan = plan;
    this.#onMember = onMember;
  }

  /** Never rejects. */
  async read(): Promise<void> {
    const ways: Record<Kind, () => Promise<unknown>> = {
      run: () => this.#run(),
      lists: () => this.#runBatches(),
      sends: () => this.#send(),
      appends: () => this.#append(),
      worker: () => this.#work(),
      loop: () => this.#loop(),
      poll: () => this.#poll(),
      watch: () => this.#watch(),
      copy: () => this.#copy(),
      "stalled visitors": () => this.#stall(),
    };
    try {
      await ways[this.#plan.kind]();
      if (this.#process.isServing) {
        this.#report("a reader ended by itself");
      }
    } catch (error) {
      if (this.#process.isServing || !isMillraceError(error) || error.code !== "CLOSED") {
        this.#report("a reader failed", String(error));
      }
    }
  }

  #report(problem: string, detail = ""): void {
    this.#process.service.ledger.report(problem, `${this.#plan.name} ${detail}`.trim());
  }

  #join(options: TypedConsumerOptions = {}): Member {
    const { autoCommit, commitIntervalMs, listenerMs, name } = this.#plan;
    const listen = (): unknown => listenerMs > 0 && this.#process.sleep(listenerMs);
    const leave = (partitions: readonly { readonly partition: number }[]): unknown => {
      // The error goes with its partition: the next owner meets the record.
      const isGone = partitions.some(({ partition }) => partition === this.#invalid?.partition);
      this.#invalid &&= isGone ? undefined : { ...this.#invalid, lists: 0 };
      return listen();
    };
    const member = this.#process.client.topic(name, { value: json<number>() }).consumer({
      group: name,
      from: "earliest",
      autoCommit,
      ...(autoCommit && { commitIntervalMs }),
      onAssigned: listen,
      onRevoked: leave,
      onLost: (partitions) => {
        this.#lossCount += 1;
        return leave(partitions);
      },
      ...options,
    });
    this.#onMember(member);
    return member;
  }

  get #runOptions() {
    const { concurrency, orderBy } = this.#plan;
    return { concurrency, orderBy, retry, deadLetter: lettersOf(this.#plan) };
  }

  #run(): Promise<void> {
    return this.#join().run(({ value }) => this.#process.work([value]), this.#runOptions);
  }

  #runBatches(): Promise<void> {
    const { orderBy: _, ...options } = this.#runOptions;
    return this.#join().runBatches(
      (records) => this.#process.work(records.map(({ value }) => value)),
      { ...options, maxRecords: 3, lingerMs: 500 },
    );
  }

  #send(): Promise<void> {
    return this.#join().run(
      async ({ value }, tx) => {
        await this.#process.work([value]);
        tx.send({ topic: outputOf(this.#plan), value: `${value}` });
      },
      { ...this.#runOptions, transactional: true },
    );
  }

  /** All records share a few keys, so their appends conflict. */
  #append(): Promise<void> {
    return this.#join().run(
      async ({ value }, tx) => {
        const calledAtMs = this.#process.nowMs;
        const account = this.#process.client.key(outputOf(this.#plan), `account-${value % 3}`);
        const { version } = await account.latest();
        await this.#process.work([value], calledAtMs);
        tx.append(account, { value: `${value}` }, { expect: version });
      },
      { ...this.#runOptions, transactional: true },
    );
  }

  #work(): Promise<void> {
    const { concurrency, name } = this.#plan;
    return this.#process.client
      .consumer({ topics: name, group: name, mode: "queue", from: "earliest" })
      .run((record) => this.#process.work([Number(record.text())]), { concurrency, retry });
  }

  #skip(id: number): void {
    const { inputs, ledger } = this.#process.service;
    ledger.start(inputs[id] as PlannedInput).complete();
  }

  async #loop(): Promise<void> {
    const member = this.#join({ onInvalid: (record) => this.#skip(Number(record.keyText())) });
    for await (const { value } of member) {
      await this.#process.body([value], this.#plan.name);
    }
  }

  async #poll(): Promise<void> {
    const refusal = new Error("the record is invalid");
    const member = this.#join({
      onInvalid: (record) => {
        const { offset, partition } = record;
        const lists = this.#invalid?.lists ?? 0;
        this.#invalid = { id: Number(record.keyText()), partition, offset, lists };
        throw refusal;
      },
    });
    for (;;) {
      const records = await member.poll({ maxRecords: 4 }).catch((error: unknown) => {
        if (error !== refusal) {
          throw error;
        }
        this.#passInvalid(member);
        return [];
      });
      if (records.length > 0) {
        if (this.#invalid !== undefined && ++this.#invalid.lists > LISTS_BEFORE_ERROR_MAX) {
          this.#report("an error was swallowed");
        }
        const { length } = records;
        const lossCount = this.#lossCount;
        const ids = records.map(({ value }) => value);
        await this.#process.body(ids, this.#plan.name);
        await this.#commit(member, records[length - 1] as Place, lossCount);
      }
    }
  }

  #passInvalid(member: Member): void {
    const invalid = this.#invalid;
    const { name } = this.#plan;
    this.#invalid = undefined;
    if (invalid !== undefined && member.position(name, invalid.partition) === invalid.offset) {
      this.#skip(invalid.id);
      member.seek(name, invalid.partition, invalid.offset + 1);
    }
  }

  /** A commit may fail. One that resolves is stored, unless the member has lost partitions. */
  async #commit(member: Member, last: Place, lossCount: number): Promise<void> {
    const { client, runtime } = this.#process;
    const stored = await member
      .commit()
      .then(() => client.admin().listGroupOffsets(this.#plan.name))
      .catch(() => undefined);
    const offset = stored?.find(({ partition }) => partition === last.partition)?.offset;
    if (offset !== undefined && offset <= last.offset && this.#process.isServing) {
      runtime.clock.setTimer(LOSS_KNOWN_MS, () => {
        if (this.#lossCount === lossCount) {
          this.#report("a resolved commit was not stored", `at offset ${last.offset}`);
        }
      });
    }
  }

  async #watch(): Promise<void> {
    const { name } = this.#plan;
    for await (const record of this.#process.client.key(name, WATCHED_KEY).watch()) {
      await this.#process.body([Number(record.text())], name);
    }
  }

  /** Copies its topic again and again. A copy that is cut short must throw. */
  async #copy(): Promise<void> {
    const { client } = this.#process;
    while (this.#process.isServing) {
      const consumer = client.consumer({
        topics: this.#plan.name,
        from: "earliest",
        onUnconfirmedEnd: "accept",
      });
      const ends = await consumer.endOffsets().catch(() => []);
      let missing = ends.reduce((sum, { offset }) => sum + offset, 0);
      for await (const record of consumer.records({ until: ends })) {
        await this.#process.body([Number(record.text())], this.#plan.name);
        missing -= 1;
      }
      if (missing > 0) {
        this.#report("a loop ended before its bound in silence");
      }
      await consumer.close();
      await this.#process.sleep(500);
    }
  }

  /** Each visitor begins when the one before it has stalled. */
  async #stall(): Promise<never> {
    const { client } = this.#process;
    const visitors = [];
    while (visitors.length < VISITOR_COUNT) {
      const records = client.consumer({ topics: this.#plan.name, from: "earliest" }).records();
      visitors.push(records);
      await records.next();
    }
    // A reader that nothing refers to may be collected, which would make seeds differ.
    for (;;) {
      await this.#process.sleep(visitors.length * 60_000);
    }
  }
}
