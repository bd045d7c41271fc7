// Closes what a client has created, in the order that lets running handlers finish their work.

import type { ReaderCloseOptions } from "@millrace/client-consumer";
import { GRACE_MS } from "@millrace/client-consumer/internal";
import { type ClusterClient, type Duration, readOptions } from "@millrace/client-core";
import { warnerOf } from "@millrace/client-core/internal";
import { Children, clientCloseOptions, closeBudget, closedError } from "./children.js";
import type { PendingWork } from "./pending-work.js";
import { Table } from "./table/table.js";

export class Shutdown {
  /** Consumers close first, because their handlers may still send, and use tables. */
  readonly readers: Children = new Children();
  readonly tables: Children<Table<never, unknown, never, unknown>> = new Children();
  readonly others: Children = new Children();
  readonly #cluster: ClusterClient;
  readonly #lookUps: PendingWork;
  #areReadersClosed = false;
  #closed: Promise<void> | undefined;

  constructor(cluster: ClusterClient, lookUps: PendingWork) {
    this.#cluster = cluster;
    this.#lookUps = lookUps;
  }

  get hasBegun(): boolean {
    return this.#closed !== undefined;
  }

  /** @throws MillraceError `CLOSED` once no handler is left that could need the client */
  demandOpen(): ClusterClient {
    if (this.#areReadersClosed) {
      throw closedError();
    }
    return this.#cluster;
  }

  /** @throws MillraceError `CLOSED` once the shutdown has begun */
  demandOpenForReaders(): ClusterClient {
    if (this.hasBegun) {
      throw closedError();
    }
    return this.#cluster;
  }

  /** Further calls return the first call's promise. */
  run(options: ReaderCloseOptions<Duration>): Promise<void> {
    const warn = warnerOf(this.#cluster.runtime.logger);
    const given = readOptions(options, clientCloseOptions, {}, warn);
    this.#closed ??= this.#close(given);
    return this.#closed;
  }

  async #close({ loopTimeoutMs = GRACE_MS, timeoutMs }: ReaderCloseOptions): Promise<void> {
    const remaining = closeBudget(this.#cluster.runtime.clock, { timeoutMs });
    const errors: unknown[] = [];
    if (!this.readers.isEmpty || !this.tables.isEmpty) {
      const limits = { timeoutMs, loopTimeoutMs };
      const loops = this.tables.list().map((table) => Table.endLoops(table, limits));
      errors.push(...(await this.readers.close(limits)));
      await Promise.all(loops);
      errors.push(...(await this.tables.close(remaining())));
    }
    this.#areReadersClosed = true;
    if (!this.#lookUps.isIdle) {
      await this.#lookUps.beforeClose(remaining());
    }
    errors.push(...(await this.others.close(remaining())));
    await this.#cluster.close();
    if (errors.length > 0) {
      throw errors[0];
    }
  }
}
