// The shutdown of a client. Its steps share the deadlines of one `Closing`:
//
// 1. Readers start no new work. Running handlers, loop bodies and callbacks finish, with every call of
//    the client. What is left is aborted, and the readers commit.
// 2. The readers that this work may have opened close in the same way.
// 3. Tables store their writes. From here on the client refuses calls.
// 4. Appends, producers and transactions finish, and the connections close.

import type { ReaderCloseOptions } from "@millrace/client-consumer";
import { type RunningWork, Supervisor } from "@millrace/client-consumer";
import type { ClusterClient } from "@millrace/client-core";
import { Closing, GRACE_MS, warnerOf } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import { settlesWithin } from "@millrace/runtime";
import { type Child, Children } from "./children.js";
import type { PendingWork } from "./pending-work.js";
import { RunningCallbacks } from "./running-callbacks.js";

/** After its timeout, a shutdown still waits for the handlers' reaction, and for the last requests. */
const SHUTDOWN_GRACE_MS = 3 * GRACE_MS;

const closedError = (): MillraceError =>
  new MillraceError("CLOSED", "the client is closed", { details: { definite: true } });

const busyWorkOf = (readers: readonly Child[]): RunningWork[] =>
  readers.map((reader) => Supervisor.workOf(reader)).filter(({ isBusy }) => isBusy);

const oldestStartOf = (work: readonly RunningWork[]): number =>
  work.reduce((oldest, { since }) => Math.min(oldest, since), Number.POSITIVE_INFINITY);

export class Shutdown {
  /** Consumers, and the loops over tables' changes and keys' watches. */
  readonly #readers: Children = new Children();
  readonly tables: Children = new Children();
  readonly others: Children = new Children();
  readonly callbacks: RunningCallbacks;
  readonly #cluster: ClusterClient;
  readonly #lookUps: PendingWork;
  readonly #closing: Closing;
  readonly #errors: unknown[] = [];
  #refusesCalls = false;
  #closed: Promise<void> | undefined;

  constructor(cluster: ClusterClient, lookUps: PendingWork) {
    const { clock, logger } = cluster.runtime;
    this.#cluster = cluster;
    this.callbacks = new RunningCallbacks(cluster.runtime);
    this.#lookUps = lookUps;
    this.#closing = new Closing(clock, "client", warnerOf(logger));
  }

  get hasBegun(): boolean {
    return this.#closing.hasBegun;
  }

  /** @throws MillraceError `CLOSED` once no handler is left that could need the client */
  demandOpen(): ClusterClient {
    if (this.#refusesCalls) {
      throw closedError();
    }
    return this.#cluster;
  }

  /** @throws MillraceError `CLOSED` during the shutdown, unless the caller may be running work */
  demandOpenForReaders(): ClusterClient {
    if (this.hasBegun && busyWorkOf(this.#listReaders()).length === 0) {
      throw closedError();
    }
    return this.demandOpen();
  }

  /** @throws MillraceError `CLOSED` */
  openConsumer<Reader extends Child>(create: (cluster: ClusterClient) => Reader): Reader {
    const consumer = create(this.demandOpenForReaders());
    Supervisor.workOf(consumer).isLate = this.hasBegun;
    return this.addReader(consumer);
  }

  /** The reader must have a `Supervisor`. */
  addReader<Reader extends Child>(reader: Reader): Reader {
    if (this.hasBegun) {
      Supervisor.workOf(reader).noteShutdown(this.#cluster.runtime.clock);
    }
    return this.#readers.add(reader);
  }

  /** Further calls return the first call's promise, and their options can shorten it. */
  run(options: ReaderCloseOptions): Promise<void> {
    this.#closing.begin(options);
    this.#closed ??= this.#close();
    return this.#closed;
  }

  async #close(): Promise<void> {
    if (!this.#readers.isEmpty || !this.tables.isEmpty || this.callbacks.isBusy) {
      await this.#closeReaders();
      this.#closing.extendForLastSends();
      await this.#closeAll(this.tables.list());
    }
    this.#refusesCalls = true;
    if (!this.#lookUps.isIdle) {
      await this.#closing.wait(this.#lookUps.ended());
    }
    await this.#closeAll(this.others.list());
    await this.#cluster.close();
    if (this.#errors.length > 0) {
      throw this.#errors[0];
    }
  }

  /**
   * Each round closes at least the reader with the oldest running work. The next one does not wait for
   * its listeners and its commit, whose times would otherwise add up. Only a reader that was opened
   * during the shutdown waits for them, because a listener may be using it.
   */
  async #closeReaders(): Promise<void> {
    const closed = new Set<Child>();
    const cutOff = { work: new Set<RunningWork>(), whenOver: () => this.#whenOver() };
    const commits: Promise<void>[] = [];
    const listOpen = (): Child[] => this.#listReaders().filter((reader) => !closed.has(reader));
    const early = new Set(listOpen());
    for (const reader of early) {
      Supervisor.workOf(reader).noteShutdown(this.#cluster.runtime.clock);
    }
    for (let open = [...early]; open.length > 0 || commits.length > 0; open = listOpen()) {
      const busy = busyWorkOf(open);
      const busySince = oldestStartOf(busy);
      const round = open
        .filter((reader) => commits.length === 0 || early.has(reader))
        .filter((reader) => !Supervisor.workOf(reader).mayBelongTo(busySince));
      if (round.length === 0) {
        await Promise.all(commits.splice(0));
        continue;
      }
      for (const work of busy) {
        cutOff.work.add(work);
      }
      for (const reader of round) {
        Supervisor.cutOff(reader, cutOff);
        closed.add(reader);
      }
      const committed = this.#closeAll(round);
      const workEnded = Promise.all(round.map((reader) => Supervisor.workOf(reader).whenClosed()));
      commits.push(committed);
      await Promise.race([workEnded, committed]);
    }
  }

  #listReaders(): Child[] {
    return [...this.#readers.list(), ...(this.callbacks.isBusy ? [this.callbacks] : [])];
  }

  /** It has a limit, because a reader whose own `close` came first may wait for its handlers for ever. */
  async #whenOver(): Promise<void> {
    const closed = Promise.allSettled([this.#closed]);
    if (!(await this.#closing.wait(closed))) {
      await settlesWithin(closed, this.#cluster.runtime.clock, SHUTDOWN_GRACE_MS);
    }
  }

  /** Closes all of them, whatever happens to one. */
  async #closeAll(children: readonly Child[]): Promise<void> {
    const outcomes = await Promise.allSettled(children.map((child) => child.close(this.#closing)));
    this.#errors.push(
      ...outcomes.flatMap((each) => (each.status === "rejected" ? [each.reason] : [])),
    );
  }
}
