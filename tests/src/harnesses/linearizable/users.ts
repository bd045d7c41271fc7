// The clients' work: registers that are read and changed, and accounts between which money moves.

import { randomInt, randomUUID } from "node:crypto";
import { isDefinite, isMillraceError, type Millrace } from "millrace";
import { reusingEncoder } from "../../support/reused-buffer.js";
import { type Call, type Histories, microseconds } from "./history.js";

export const TOPIC = "keys";
export const REGISTERS: readonly string[] = Array.from({ length: 6 }, (_, at) => `register-${at}`);
export const ACCOUNTS: readonly string[] = Array.from({ length: 6 }, (_, at) => `account-${at}`);
export const OPENING_BALANCE = 100;

interface Seen {
  readonly value: string;
  readonly version: string;
}

interface Booking {
  readonly amount: number;
  readonly balance: number;
}

type Write = Pick<Call, "expect" | "value"> & { readonly key: string };

const booking = (amount: number, before: number): string =>
  JSON.stringify({ amount, balance: before + amount, id: randomUUID() });
const balanceOf = ({ value }: Seen): number => (JSON.parse(value) as Booking).balance;

export class User {
  readonly client: Millrace;
  readonly #histories: Histories;
  readonly #seen = new Map<string, Seen>();

  constructor(client: Millrace, histories: Histories) {
    this.client = client;
    this.#histories = histories;
  }

  /** Reads the latest record, or the records since its last read. */
  async read(key: string): Promise<Seen> {
    const start = microseconds();
    const log = this.client.key(TOPIC, key);
    const known = randomInt(2) === 0 ? this.#seen.get(key) : undefined;
    const record = known
      ? (await log.read({ after: known.version })).records.at(-1)
      : (await log.latest()).record;
    const seen = record
      ? { value: record.text() ?? "", version: record.version }
      : (known ?? { value: "", version: "none" });
    this.#histories.add(key, { kind: "read", value: seen.value, start });
    this.#seen.set(key, seen);
    return seen;
  }

  async changeRegister(): Promise<void> {
    const key = REGISTERS[randomInt(REGISTERS.length)] as string;
    const way = randomInt(5);
    // An old version makes a conflict likely, which a replaced leader could get wrong too.
    const seen =
      way === 0
        ? undefined
        : ((way === 1 ? this.#seen.get(key) : undefined) ?? (await this.read(key)));
    await this.#append(key, randomUUID(), seen);
  }

  async openAccounts(): Promise<void> {
    for (const key of ACCOUNTS) {
      await this.#append(key, booking(OPENING_BALANCE, 0), await this.read(key));
    }
  }

  async transfer(): Promise<void> {
    const first = randomInt(ACCOUNTS.length);
    const keys = [first, first + randomInt(1, ACCOUNTS.length)].map(
      (at) => ACCOUNTS[at % ACCOUNTS.length] as string,
    );
    const sides = await Promise.all(keys.map(async (key) => ({ key, ...(await this.read(key)) })));
    const amount = Math.min(balanceOf(sides[0] as Seen), randomInt(OPENING_BALANCE));
    const writes = sides.map((side, at) => ({
      ...side,
      expect: side.value,
      value: booking(at === 0 ? -amount : amount, balanceOf(side)),
    }));
    const encode = reusingEncoder();
    const appendId = randomInt(2) === 0 ? randomUUID() : undefined;
    await this.#note(writes, () =>
      this.client.transaction((tx) => {
        for (const { key, value, version } of writes) {
          tx.append(
            this.client.key(TOPIC, key),
            { value: encode(value) },
            { expect: version, appendId },
          );
        }
      }),
    );
  }

  /** Adds up the amounts, and not the balances that the writers have computed. */
  async audit(): Promise<{ transfers: number; sum: number; lowest: number }> {
    const result = { transfers: 0, sum: 0, lowest: OPENING_BALANCE };
    for (const key of ACCOUNTS) {
      const { records } = await this.client.key(TOPIC, key).read();
      let balance = 0;
      for (const record of records) {
        balance += (record.json() as Booking).amount;
        result.lowest = Math.min(result.lowest, balance);
      }
      result.sum += balance;
      result.transfers += (records.length - 1) / 2;
    }
    return result;
  }

  #append(key: string, value: string, seen: Seen | undefined): Promise<void> {
    return this.#note([{ key, value, expect: seen?.value }], () =>
      this.client.key(TOPIC, key).append({ value }, { expect: seen?.version ?? "any" }),
    );
  }

  /** A definite failure stays out of the history, so a read of its value is illegal. */
  async #note(writes: readonly Write[], call: () => Promise<unknown>): Promise<void> {
    const start = microseconds();
    const kindOf = (error: unknown): Call["kind"] | undefined => {
      // A transaction's conflict does not say which key has caused it.
      if (writes.length === 1 && isMillraceError(error) && error.code === "VERSION_CONFLICT") {
        return "conflict";
      }
      return isDefinite(error) ? undefined : "unknown";
    };
    const kind = await call().then(() => "stored" as const, kindOf);
    for (const { expect, key, value } of writes) {
      if (kind !== undefined) {
        this.#histories.add(key, { kind, expect, value, start });
      }
    }
  }
}
