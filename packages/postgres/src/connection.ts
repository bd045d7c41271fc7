// A connection of the pool, on which each of our statements has a deadline. No statement has a name and no
// lock outlasts its transaction, so all of it works behind a pooler in transaction mode.
//
// The server ends a statement that waits or works too long, because it would not notice a closed socket meanwhile.
// Our own deadline is for a server that is silent. A commit has only that one: a commit that is cancelled while it
// waits for a synchronous standby reports success.

import { onAbort, underSignal } from "@millrace/client-core";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import { throwExplained } from "./database.js";
import type { PgClient, PgPool, PgResult } from "./pg-types.js";

const CONNECT_MS = 10_000;
export const STATEMENT_MS = 15_000;
/** Our deadline comes this long after the server's. */
const RESPONSE_MS = 5_000;
/** After an abort, a healthy server gets this long to respond, which keeps the connection and tells the outcome. */
const AFTER_ABORT_MS = 1_000;

/** An expression that lets the commit wait for the disk. Every other value of the setting does that already. */
export const DURABLY =
  "case current_setting('synchronous_commit') when 'off' then set_config('synchronous_commit', 'on', true) end";

/** The codes for a lost connection, a read-only server, a conflict, a lack of resources, a timeout and a bad disk. */
const OUTAGE_CODES = /^(08|25006|40|53|55P03|57|58)/;

/** Whether one of our statements has failed for a reason that passes. Only the server's errors have a severity. */
export function isOutage(error: unknown): boolean {
  const { code, severity } = Object(error);
  return severity === undefined ? !isMillraceError(error) : OUTAGE_CODES.test(code);
}

export const isStatementTimeout = (error: unknown): boolean => Object(error).code === "57014";
export const isLockTimeout = (error: unknown): boolean => Object(error).code === "55P03";

/**
 * Only the pool can take a call out of its queue, or close a socket whose login hangs. It reads its timeout for
 * that within the call, so no other user of the pool gets ours.
 */
function connectInTime<Tx extends PgClient>(pool: PgPool<Tx>): Promise<Tx> {
  const { options = {} } = pool;
  const own = options.connectionTimeoutMillis;
  options.connectionTimeoutMillis ||= CONNECT_MS;
  try {
    return pool.connect();
  } finally {
    options.connectionTimeoutMillis = own;
  }
}

const ignore = (): void => undefined;

interface Limits {
  readonly signal?: AbortSignalLike | undefined;
  readonly statementMs?: number;
}

/** Its disposal rolls back what is not committed, and gives it back to the pool. */
export class Connection<Tx extends PgClient = PgClient> implements AsyncDisposable {
  readonly tx: Tx;
  readonly #signal: AbortSignalLike | undefined;
  readonly #statementMs: number;
  #onAbort: (() => void) | undefined;
  readonly #stopListening: () => void;
  #state: "idle" | "inTransaction" | "dropped" = "idle";

  private constructor(tx: Tx, { signal, statementMs = STATEMENT_MS }: Limits) {
    this.tx = tx;
    this.#signal = signal;
    this.#statementMs = statementMs;
    this.#stopListening = onAbort(signal, () => this.#onAbort?.());
    // Without a listener, a broken connection would end the process. Its next statement fails too.
    tx.on("error", ignore);
  }

  static async open<Tx extends PgClient>(
    pool: PgPool<Tx>,
    limits: Limits = {},
  ): Promise<Connection<Tx>> {
    const connecting = connectInTime(pool);
    try {
      return new Connection(await underSignal(connecting, limits.signal), limits);
    } catch (error) {
      connecting.then((late) => late.release(), ignore);
      throw error;
    }
  }

  /** The first statements of a transaction in which only we work. */
  get begin(): string[] {
    return [
      "begin isolation level read committed",
      `set local statement_timeout = ${this.#statementMs}`,
    ];
  }

  /** Runs statements without parameters in one round trip. */
  async run(...statements: readonly string[]): Promise<PgResult[]> {
    const { promise, reject, resolve } = Promise.withResolvers<PgResult>();
    const dropAfter = (ms: number): NodeJS.Timeout =>
      setTimeout(() => {
        reject(new Error(`PostgreSQL has not responded within ${ms} ms`));
        this.drop();
      }, ms);
    const timers = [
      dropAfter(this.#signal?.aborted === true ? AFTER_ABORT_MS : this.#statementMs + RESPONSE_MS),
    ];
    this.#onAbort = () => timers.push(dropAfter(AFTER_ABORT_MS));
    this.#become("inTransaction");
    try {
      this.tx.query(statements.join(";\n")).then(resolve, reject);
      return [await promise].flat();
    } catch (error) {
      // A new connection may reach the new primary. And `pg` gives up at `query_timeout`, but leaves the statement running.
      if (Object(error).code === "25006" || Object(error).severity === undefined) {
        this.drop();
      }
      return throwExplained(error);
    } finally {
      this.#onAbort = undefined;
      timers.forEach(clearTimeout);
    }
  }

  /** Runs the statements and commits, in one round trip. If the connection is lost, the outcome is unknown. */
  async commit(...statements: readonly string[]): Promise<PgResult[]> {
    const results = await this.run(...statements, "commit");
    this.#become("idle");
    return results;
  }

  /** Runs statements as a transaction of their own, and resolves to the result of the first. */
  async transact(...statements: readonly string[]): Promise<PgResult> {
    const { begin } = this;
    return (await this.commit(...begin, ...statements))[begin.length] as PgResult;
  }

  /** Resolves to false if the connection is lost. */
  async rollBack(): Promise<boolean> {
    if (this.#state === "inTransaction") {
      await this.run("rollback").then(
        () => this.#become("idle"),
        () => this.drop(),
      );
    }
    return this.#state === "idle";
  }

  /** Closes the socket, and frees the place in the pool. */
  drop(): void {
    if (this.#state !== "dropped") {
      this.#state = "dropped";
      this.tx.release(true);
      // The orderly end of `pg` waits for the server.
      Object(this.tx).connection?.stream?.destroy();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const isIdle = await this.rollBack();
    this.#stopListening();
    if (isIdle) {
      this.tx.release();
      this.tx.off("error", ignore);
    }
  }

  #become(state: "idle" | "inTransaction"): void {
    if (this.#state !== "dropped") {
      this.#state = state;
    }
  }
}

/**
 * Runs a statement that deletes old rows, and resolves to their number. A crash may undo it, so it waits for
 * neither the disk nor a standby.
 */
export async function sweep(connection: Connection, statement: string): Promise<number | null> {
  return (await connection.transact(statement, "set local synchronous_commit = off")).rowCount;
}
