// Concurrent callers of one client's transactions, which therefore share commits. Some are refused,
// aborted, in conflict, repeated or have a timeout of their own, and each must get the result that it would get alone.

import { AbortSource, type ClusterClient } from "@millrace/client-core";
import { Transactions } from "@millrace/client-producer/transactions";
import { isMillraceError, reasonOf } from "@millrace/protocol";
import type { Simulation } from "@millrace/simulation";
import { keyOn } from "millrace/internal";
import { reusingEncoder } from "../../../support/reused-buffer.js";

export const TRANSFERS = "transfers";
export const ACCOUNTS = "accounts";
const ODD_KINDS = ["misplaced", "from the future", "aborted", "with a timeout"] as const;
const ODD_SHARE = 0.12;
const YEAR_MS = 365 * 86_400_000;

type Kind = (typeof ODD_KINDS)[number] | "plain";

/** The errors that only a caller of this kind may get. */
const causes: Readonly<Record<string, Kind>> = {
  INVALID_ARGUMENT: "misplaced",
  INVALID_TIMESTAMP: "from the future",
  ABORTED: "aborted",
};

interface Call {
  readonly name: string;
  readonly kind: Kind;
  /** Its neighbours may use the same one. */
  readonly recordId: string;
  /** The account that it opens, as its neighbours may. Every second account's callers share an append id. */
  readonly account: number | undefined;
  isDuplicate?: boolean;
  callbacks: number;
  /** The ids that it was told to be duplicates; undefined if it has failed. */
  duplicates?: string;
  error?: unknown;
}

export class Callers {
  readonly #simulation: Simulation;
  readonly #client: ClusterClient;
  readonly #transactions: Transactions;
  readonly #encode = reusingEncoder();
  readonly #calls: Call[] = [];

  constructor(simulation: Simulation, client: ClusterClient) {
    this.#simulation = simulation;
    this.#client = client;
    this.#transactions = new Transactions(client);
  }

  async run(durationMs: number): Promise<void> {
    const simulation = this.#simulation;
    const running: Promise<void>[] = [];
    for (const endMs = simulation.nowMs + durationMs; simulation.nowMs < endMs;) {
      running.push(...Array.from({ length: 1 + simulation.random.below(8) }, () => this.#call()));
      await simulation.sleep(
        simulation.random.below(simulation.random.below(2) === 0 ? 10 : 2_000),
      );
    }
    await Promise.all(running);
    await this.#client.close();
  }

  /** @param values all committed values of the two topics */
  problemWith(values: readonly string[]): string | undefined {
    for (const call of this.#calls) {
      const problem =
        resultProblem(call) ?? accountProblem(call, values) ?? recordsProblem(call, values);
      if (problem !== undefined) {
        return `${call.name} (${call.kind}) ${problem}`;
      }
    }
    return undefined;
  }

  async #call(): Promise<void> {
    const { random } = this.#simulation;
    const isOdd = random.float() < ODD_SHARE;
    const kind = isOdd ? (ODD_KINDS[random.below(ODD_KINDS.length)] as Kind) : "plain";
    const name = `transfer ${this.#calls.length}`;
    const recordId = `id ${this.#calls.length + random.below(2)}`;
    const account = random.below(2) === 0 ? this.#calls.length >> 2 : undefined;
    const call: Call = { name, kind, recordId, account, callbacks: 0 };
    this.#calls.push(call);
    const abort = new AbortSource();
    if (kind === "aborted") {
      void this.#simulation.sleep(random.below(20)).then(() => abort.abort("impatient"));
    }
    const flaws = {
      partition: kind === "misplaced" ? 99 : undefined,
      timestamp: this.#client.runtime.clock.nowMs() + (kind === "from the future" ? YEAR_MS : 0),
    };
    try {
      const { duplicate = false, duplicates } = await this.#transactions.run(
        (tx) => {
          call.callbacks += 1;
          tx.send({ topic: TRANSFERS, key: `from ${name}`, value: this.#encode(name) });
          tx.send({ topic: TRANSFERS, recordId, value: `${recordId} of ${name}` });
          tx.send({ topic: TRANSFERS, key: `to ${name}`, value: name, ...flaws });
          if (account !== undefined) {
            const value = this.#encode(`account ${account} of ${name}`);
            const options = {
              expect: "none",
              appendId: hasAppendId(account) ? "opening" : undefined,
            };
            for (const side of ["debit", "credit"]) {
              tx.append(keyOn(this.#client, ACCOUNTS, `${side} ${account}`), { value }, options);
            }
          }
          return tx;
        },
        { signal: abort.signal, timeoutMs: kind === "with a timeout" ? 1_500 : undefined },
      );
      call.isDuplicate = duplicate;
      call.duplicates = duplicates.map((duplicate) => duplicate.recordId).join();
    } catch (error) {
      call.error = error;
    }
  }
}

const hasAppendId = (account: number): boolean => account % 2 === 0;

function accountProblem(
  { account = -1, error, isDuplicate, name }: Call,
  values: readonly string[],
): string | undefined {
  const sides = values.filter((value) => value.startsWith(`account ${account} of `));
  const isOwn = sides[0] === `account ${account} of ${name}`;
  if (sides.length > 0 && (sides.length !== 2 || sides[0] !== sides[1])) {
    return `has an account with the records ${sides}`;
  }
  if (isDuplicate || (isMillraceError(error) && error.code === "VERSION_CONFLICT")) {
    const isRight = sides.length > 0 && !isOwn && hasAppendId(account) === (isDuplicate === true);
    return isRight
      ? undefined
      : `got a ${isDuplicate ? "duplicate" : "conflict"} for the records "${sides}"`;
  }
  return error === undefined && account >= 0 && !isOwn
    ? "is committed without its account"
    : undefined;
}

function resultProblem({ callbacks, error, isDuplicate, kind }: Call): string | undefined {
  if (callbacks !== 1) {
    return `had its callback called ${callbacks} times`;
  }
  if (error === undefined) {
    return kind === "misplaced" || (kind === "from the future" && !isDuplicate)
      ? "was not refused"
      : undefined;
  }
  const isOwn = isMillraceError(error) && (causes[error.code] ?? kind) === kind;
  return isOwn ? undefined : `got an error that it has not caused: ${reasonOf(error)}`;
}

function recordsProblem(call: Call, values: readonly string[]): string | undefined {
  const { duplicates, error, name, recordId } = call;
  const stored = values.filter((value) => value === name).length;
  if (call.isDuplicate) {
    return stored === 0 ? undefined : `is a duplicate, but has ${stored} records`;
  }
  if (error !== undefined) {
    const mayBeCommitted = isMillraceError(error) && error.details["definite"] !== true;
    const isRight = stored === 0 || (mayBeCommitted && stored === 2);
    return isRight ? undefined : `has failed, but has ${stored} records`;
  }
  const withId = values.filter((value) => value.startsWith(`${recordId} of `));
  if (stored !== 2 || withId.length !== 1) {
    return `is committed, and has ${stored} of 2 records and ${withId.length} with its id`;
  }
  const expected = withId[0] === `${recordId} of ${name}` ? "" : recordId;
  return duplicates === expected ? undefined : `was told the duplicates "${duplicates}"`;
}
