// The steady load: producers, and a group that reads what they send. First as fast as it goes, then at a rate.

import { setTimeout as sleep } from "node:timers/promises";
import type { Consumer, Millrace } from "millrace";

/** Segments go by size all the time. */
export const events = {
  name: "events",
  partitions: 6,
  config: { "segment.bytes": 4_194_304, "retention.bytes": 16_777_216 },
};
/** Only the newest record of each key stays. */
export const accounts = {
  name: "accounts",
  partitions: 2,
  config: {
    "cleanup.policy": "compact",
    "segment.bytes": 1_048_576,
    "delete.retention.ms": 10_000,
  },
};
export const groupId = "soak";

const KEYS = 10_000;
const VALUE_BYTES = 256;
const CHUNK_RECORDS = 100;
/** Each waits for its answer before it sends on. */
const LANES = 16;
const MEMBERS = 2;
/** While it is found out what the broker can do, the group is at most this many records behind: far less than retention keeps. */
const BEHIND_MAX = 50_000;
const WARMUP_MS = 10_000;

export class Load {
  readonly #client: Millrace;
  readonly #members: readonly Consumer[];
  readonly #work: Promise<unknown>;
  #isRunning = true;
  /** Undefined: as fast as it goes. */
  #recordsPerSecond: number | undefined;
  #pause: Promise<unknown> | undefined;
  #sent = 0;
  /** After a partition has moved, some records are read twice. */
  #read = 0;

  constructor(client: Millrace) {
    this.#client = client;
    this.#members = Array.from({ length: MEMBERS }, () => openMember(client));
    const lanes = Array.from({ length: LANES }, () => this.#produce());
    const reading = this.#members.map((member) => this.#consume(member));
    this.#work = Promise.all([...lanes, ...reading]);
    this.#work.catch(() => {});
  }

  /** The number of records that the broker has acknowledged. */
  get sent(): number {
    return this.#sent;
  }

  /** Adds a member to the group for some time, so that partitions move to it and back. */
  async addMember(forMs: number): Promise<void> {
    const member = openMember(this.#client);
    await Promise.all([this.#consume(member), sleep(forMs).then(() => member.close())]);
  }

  /** Resolves to how many records per second get from the producers to the group while nothing holds them back. */
  async measureLimit(forMs: number): Promise<number> {
    await sleep(WARMUP_MS);
    const [before, startedAtMs] = [this.#sent, performance.now()];
    await Promise.race([sleep(forMs), this.#work]);
    return ((this.#sent - before) / (performance.now() - startedAtMs)) * 1_000;
  }

  goOnAt(recordsPerSecond: number | undefined): void {
    this.#recordsPerSecond = recordsPerSecond;
  }

  /** Sends nothing new until the promise has settled. */
  pauseUntil(over: Promise<unknown>): void {
    this.#pause = Promise.allSettled([over]);
  }

  /** Throws what ended a producer or a member. */
  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#members.map((member) => member.close()));
    await this.#work;
  }

  async #produce(): Promise<void> {
    const producer = this.#client.producer();
    const value = new Uint8Array(VALUE_BYTES).map((_, index) => (index * 31) & 0xff);
    const plain = Array.from({ length: CHUNK_RECORDS }, () => ({ topic: events.name, value }));
    let dueAtMs = performance.now();
    while (this.#isRunning) {
      await this.#pause;
      const key = `account ${Math.floor(Math.random() * KEYS)}`;
      await producer.send([...plain, { topic: accounts.name, key, value }]);
      this.#sent += CHUNK_RECORDS;
      if (this.#recordsPerSecond === undefined) {
        while (this.#isRunning && this.#sent - this.#read > BEHIND_MAX) {
          await sleep(1);
        }
        dueAtMs = performance.now();
      } else {
        // What a busy machine held back for more than a second is not caught up on.
        dueAtMs = Math.max(
          dueAtMs + (1_000 * LANES * CHUNK_RECORDS) / this.#recordsPerSecond,
          performance.now() - 1_000,
        );
        await sleep(Math.max(0, dueAtMs - performance.now()));
      }
    }
    await producer.close();
  }

  async #consume(member: Consumer): Promise<void> {
    for await (const batch of member.batches()) {
      this.#read += batch.recordCount;
    }
  }
}

function openMember(client: Millrace): Consumer {
  return client.consumer({ group: groupId, topics: events.name, from: "earliest" });
}
