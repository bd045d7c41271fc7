// Concurrent callers of one client's transactions, which therefore share commits. Some are refused,
// aborted or have a timeout of their own, and each must get the result that it would get alone.

import { AbortSource, type ClusterClient } from "@millrace/client-core";
import { Transactions } from "@millrace/client-producer/transactions";
import { isMillraceError, reasonOf } from "@millrace/protocol";
import type { Simulation } from "@millrace/simulation";

export const TRANSFERS = "transfers";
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
  callbacks: number;
  /** The ids that it was told to be duplicates; undefined if it has failed. */
  duplicates?: string;
  error?: unknown;
}

export class Callers {
  readonly #simulation: Simulation;
  readonly #client: ClusterClient;
  readonly #transactions: Transactions;
  readonly #calls: Call[] = [];

  constructor(simulation: Simulation, client: ClusterClient) {
    this.#simulation = simulation;
    this.#client = client;
    this.#transactions = new Transactions(client);
  }

  async run(durationMs: number): Promise<void> {
    const simulation = this.#simulation;
    const running: Promise<void>[] = [];
    for (const endMs = simulation.nowMs + durationMs; simulation.nowMs < endMs; ) {
      running.push(...Array.from({ length: 1 + simulation.random.below(8) }, () => this.#call()));
      await simulation.sleep(
        simulation.random.below(simulation.random.below(2) === 0 ? 10 : 2_000),
      );
    }
    await Promise.all(running);
    await this.#client.close();
  }

  /** @param values all committed values of the topic */
  problemWith(values: readonly string[]): string | undefined {
    for (const call of this.#calls) {
      const problem = resultProblem(call) ?? recordsProblem(call, values);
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
    const call: Call = { name, kind, recordId, callbacks: 0 };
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
      const { duplicates } = await this.#transactions.run(
        (tx) => {
          call.callbacks += 1;
          tx.send({ topic: TRANSFERS, key: `from ${name}`, value: name });
          tx.send({ topic: TRANSFERS, recordId, value: `${recordId} of ${name}` });
          tx.send({ topic: TRANSFERS, key: `to ${name}`, value: name, ...flaws });
          return tx;
        },
        { signal: abort.signal, timeoutMs: kind === "with a timeout" ? 1_500 : undefined },
      );
      call.duplicates = duplicates.map((duplicate) => duplicate.recordId).join();
    } catch (error) {
      call.error = error;
    }
  }
}

function resultProblem({ callbacks, error, kind }: Call): string | undefined {
  if (callbacks !== 1) {
    return `had its callback called ${callbacks} times`;
  }
  if (error === undefined) {
    return kind === "misplaced" || kind === "from the future" ? "was not refused" : undefined;
  }
  const isOwn = isMillraceError(error) && (causes[error.code] ?? kind) === kind;
  return isOwn ? undefined : `got an error that it has not caused: ${reasonOf(error)}`;
}

function recordsProblem(call: Call, values: readonly string[]): string | undefined {
  const { duplicates, error, name, recordId } = call;
  const stored = values.filter((value) => value === name).length;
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
