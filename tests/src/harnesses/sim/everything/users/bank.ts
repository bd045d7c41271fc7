// Two tellers read and append to a few accounts, beside transactions, a plain producer and a Kafka
// client, while a loop watches each account and a group's dead letters are replayed.
// The bank turns `key.index` on when the brokers allow it.

import { isMillraceError, partitionForKey } from "@millrace/protocol";
import { type ConsumerRecord, isDefinite, type Millrace, type Versioned } from "millrace";
import type { Site } from "../../site.js";
import type { Run } from "../applications/application.js";
import { readTopic } from "../audit.js";
import { demand, difference, type Fork } from "../guarantees.js";
import { KafkaClient } from "./kafka-client.js";
import { type Entry, KeyModel, type Write } from "./key-model.js";
import { printStatements, replayStatements } from "./statements.js";
import { User } from "./user.js";

export const ACCOUNTS = "accounts";
const PARTITIONS = 2;
const GUARANTEE = "A key is linearizable";

const encoder = new TextEncoder();
const entryOf = (record: Versioned<ConsumerRecord>): Entry => ({
  value: record.text() ?? "",
  version: record.version,
});
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "success",
    (error: unknown) => (isMillraceError(error) ? error.code : String(error)),
  );

/** Resolves to whether the topic has the index, before the signal aborts. Older brokers refuse it. */
export async function enableKeys(
  client: Millrace,
  topic: string,
  { runtime, signal }: Run,
): Promise<boolean> {
  while (!signal.aborted) {
    if ((await codeOf(client.key(topic, "any").latest())) === "success") {
      return true;
    }
    const outcome = await codeOf(
      client.admin().alterConfig({ topic }, { set: { "key.index": "true" } }),
    );
    await runtime.clock.sleep(outcome === "success" ? 0 : 2_000);
  }
  return false;
}

export class Bank extends User {
  readonly #accounts = ["ada", "bob", "cy", "dee"].map((key) => new KeyModel(key));
  /** The two writes of each transfer since the last fork that may have torn one. */
  #transfers: Write[][] = [];
  #fork: Fork | undefined;

  override fork(fork: Fork): void {
    this.#fork = {
      ...fork,
      safeBeforeMs: Math.min(
        fork.safeBeforeMs,
        this.#fork?.safeBeforeMs ?? Number.POSITIVE_INFINITY,
      ),
    };
    this.#transfers = fork.isOneMoment ? this.#transfers : [];
  }

  /** Compares the keys with what an ordinary consumer gets. */
  override async check(site: Site): Promise<void> {
    const records = await readTopic(site, ACCOUNTS);
    for (const { key, known } of this.#fork === undefined ? this.#accounts : []) {
      const stored = records.filter((record) => record.key === key).map(({ value }) => `${value}`);
      const found = difference(
        stored.slice(0, known.length),
        known.map(({ value }) => value),
      );
      demand(GUARANTEE, found === "", `a consumer of ${key}: ${found}`);
    }
    for (const writes of this.#transfers) {
      const halves = writes.filter(({ values }) =>
        records.some(({ value }) => value === values[0]),
      );
      demand("A transaction is whole", halves.length !== 1, `only ${halves[0]?.values} is stored`);
    }
  }

  protected async run(run: Run): Promise<void> {
    const [client, other] = [this.connect(run), this.connect(run)];
    if (!(await enableKeys(client, ACCOUNTS, run))) {
      return;
    }
    await this.#continueAfterFork(client);
    const stop = new AbortController();
    const watched = this.#accounts.map((account) => this.#watch(other, account, stop.signal));
    // Faults and promotions can make the projection or a replay fail.
    const printed = codeOf(printStatements(other, ACCOUNTS, stop.signal));
    const replay = async (): Promise<void> => {
      await codeOf(replayStatements(client, this.simulation.random.below(2) === 0));
    };
    await Promise.all([
      ...[client, other].map((teller) =>
        this.repeat(run.signal, 500, () => this.#work(teller, run)),
      ),
      this.repeat(run.signal, 5_000, replay),
    ]);
    for (const [index, account] of this.#accounts.entries()) {
      await this.#read(client, account);
      await run.site.until(() => (watched[index] as Entry[]).length >= account.known.length);
    }
    stop.abort();
    await printed;
  }

  /** A version is valid in the new cluster exactly if its record is there. */
  async #continueAfterFork(client: Millrace): Promise<void> {
    const fork = this.#fork;
    for (const account of fork === undefined ? [] : this.#accounts) {
      const log = client.key(ACCOUNTS, account.key);
      const [lost] = account.fork((await log.read()).records.map(entryOf), fork as Fork);
      if (lost !== undefined) {
        // This record may get the offset of the lost one.
        await this.#append(client, account, "any");
        const outcomes = [
          await codeOf(log.read({ after: lost.version })),
          await codeOf(log.append({ value: "stale" }, { expect: lost.version })),
        ];
        demand(
          GUARANTEE,
          outcomes[0] === "VERSION_LOST" && outcomes[1] !== "success",
          `a lost version gets ${outcomes}`,
        );
      }
    }
    this.#fork = undefined;
  }

  /** Returns the list that the loop fills. */
  #watch(client: Millrace, account: KeyModel, signal: AbortSignal): Entry[] {
    const entries = account.known.slice(0, this.simulation.random.below(account.known.length + 1));
    const follow = async (): Promise<void> => {
      for await (const record of client
        .key(ACCOUNTS, account.key)
        .watch({ after: entries.at(-1)?.version, signal })) {
        entries.push(entryOf(record));
        account.see(entries);
      }
    };
    void this.checker.watch(follow());
    return entries;
  }

  async #work(client: Millrace, { runtime, site }: Run): Promise<void> {
    const { random } = this.simulation;
    const first = Math.min(random.below(4), random.below(4));
    const account = this.#accounts[first] as KeyModel;
    const key = encoder.encode(account.key);
    const kind = random.below(8);
    if (kind < 4) {
      const expect = kind === 0 ? "any" : await this.#read(client, account);
      await this.simulation.sleep(random.below(300));
      await Promise.all(
        Array.from({ length: 1 + random.below(2) }, () => this.#append(client, account, expect)),
      );
    } else if (kind < 6) {
      await this.#transfer(client, [
        account,
        this.#accounts[(first + 1 + random.below(3)) % 4] as KeyModel,
      ]);
    } else if (kind === 6 && partitionForKey(key, PARTITIONS) === 0) {
      const write = account.write([this.next("kafka")], "any");
      const kafka = new KafkaClient(
        runtime,
        site.host.urls.map((url) => new URL(url).host),
      );
      const sent = await kafka.produce(ACCOUNTS, [
        { key, value: `${write.values}`, timestamp: runtime.clock.nowMs() },
      ]);
      await this.#settle(
        [write],
        sent.kind === "acknowledged" ? Promise.resolve() : Promise.reject(new Error(sent.kind)),
      );
    } else {
      await using producer = client.producer();
      const write = account.write([this.next("plain")], "any");
      const record = { topic: ACCOUNTS, key, value: `${write.values}` };
      const named = { ...record, recordId: record.value };
      await this.#settle([write], producer.send(kind === 6 ? record : named));
      if (kind !== 6 && write.acknowledgedAtMs !== undefined) {
        // The gap of this duplicate must not make a history incomplete.
        await codeOf(producer.send(named));
      }
    }
  }

  /** Reads all of the key, or only behind a known version, and resolves to its version. */
  async #read(client: Millrace, account: KeyModel): Promise<string> {
    const judge = account.beginRead();
    const start = account.known.slice(
      0,
      Math.max(0, account.known.length - 2 ** this.simulation.random.below(7) + 1),
    );
    const log = client.key(ACCOUNTS, account.key);
    const latest = await log.latest();
    const { mayBeIncomplete, records, version } = await log.read({ after: start.at(-1)?.version });
    const entries = [...start, ...records.map(entryOf)];
    judge(entries);
    judge(entries.slice(0, entries.findIndex((entry) => entry.version === latest.version) + 1));
    demand(
      GUARANTEE,
      !mayBeIncomplete && version === (entries.at(-1)?.version ?? "none"),
      `a read of ${account.key} has ${version}, incomplete: ${mayBeIncomplete}`,
    );
    return version;
  }

  async #append(client: Millrace, account: KeyModel, expect: string): Promise<void> {
    const values = Array.from({ length: 1 + this.simulation.random.below(2) }, () =>
      this.next("entry"),
    );
    const write = account.write(values, expect);
    const appended = client.key(ACCOUNTS, account.key).append(
      values.map((value) => ({ value })),
      { expect },
    );
    await this.#settle(
      [write],
      appended.then(({ version }) => Object.assign(write, { version })),
    );
  }

  async #transfer(client: Millrace, accounts: readonly KeyModel[]): Promise<void> {
    const writes = await Promise.all(
      accounts.map(async (account) =>
        account.write([this.next("transfer")], await this.#read(client, account)),
      ),
    );
    this.#transfers.push(writes);
    await this.simulation.sleep(this.simulation.random.below(300));
    const committed = client.transaction((tx) => {
      for (const [index, { expect, values }] of writes.entries()) {
        tx.append(
          client.key(ACCOUNTS, (accounts[index] as KeyModel).key),
          { value: `${values}` },
          { expect },
        );
      }
    });
    await this.#settle(writes, committed);
  }

  /** A failure is no violation, because faults and promotions cause some. */
  async #settle(writes: readonly Write[], outcome: Promise<unknown>): Promise<void> {
    const failure = await outcome.then(
      () => undefined,
      (error: unknown) => error,
    );
    // A transaction's conflict does not say which key has caused it.
    const isConflict =
      writes.length === 1 && isMillraceError(failure) && failure.code === "VERSION_CONFLICT";
    for (const write of writes) {
      if (failure === undefined) {
        write.acknowledgedAtMs = this.simulation.nowMs;
      } else if (isDefinite(failure)) {
        write.absence = isConflict ? "conflict" : "refused";
      }
    }
  }
}
