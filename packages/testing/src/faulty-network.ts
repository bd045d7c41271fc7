// The network in front of a test broker: real sockets, but new connections may be cut, all of them
// dropped, what arrives delayed, and everything held back.

import {
  type AcceptedConnection,
  type Clock,
  type Connection,
  type ConnectionEvents,
  DialError,
  type DialOptions,
  type Listener,
  type ListeningNetwork,
  type ListenOptions,
} from "@millrace/runtime";
import { delayed } from "./delayed-connection.js";
import type { Faults } from "./faults.js";
import { type GatedConnection, gatedConnection } from "./gated-connection.js";

const deaf: ConnectionEvents = { onMessage: () => {}, onClose: () => {} };

export class FaultyNetwork implements ListeningNetwork {
  readonly #inner: ListeningNetwork;
  readonly #faults: Faults;
  readonly #clock: Clock;
  readonly #connections = new Set<Connection>();
  readonly #listeners = new Set<Listener>();
  #isCut = false;

  constructor(options: { inner: ListeningNetwork; faults: Faults; clock: Clock }) {
    this.#inner = options.inner;
    this.#faults = options.faults;
    this.#clock = options.clock;
  }

  /** @throws DialError */
  async dial(
    url: string,
    options: DialOptions,
    attach: (connection: Connection) => ConnectionEvents,
  ): Promise<Connection> {
    if (!this.#faults.networkGate.isOpen) {
      await this.#opens(url, options);
    }
    if (this.#isCut) {
      throw new DialError("UNREACHABLE", `${url}: the broker was killed`);
    }
    let gated: GatedConnection<Connection> | undefined;
    const connection = await this.#inner.dial(url, options, (raw) => {
      gated = gatedConnection(raw, this.#faults.networkGate);
      return this.#watch(raw, gated.gate(attach(gated.connection)));
    });
    return gated?.connection ?? connection;
  }

  async listen(options: ListenOptions): Promise<Listener> {
    const { onSizedConnection } = options;
    const listener = await this.#inner.listen({
      ...options,
      onConnection: (connection) =>
        this.#accept(connection, (gated) => options.onConnection(gated)),
      ...(onSizedConnection && {
        onSizedConnection: (connection) => this.#accept(connection, onSizedConnection),
      }),
    });
    this.#listeners.add(listener);
    return listener;
  }

  /** Cuts every open connection, without a word. */
  dropConnections(): void {
    for (const connection of [...this.#connections]) {
      connection.terminate();
    }
  }

  /** As when the process ends: the port is free, every connection cut. */
  async cut(): Promise<void> {
    this.#isCut = true;
    this.dropConnections();
    await Promise.all([...this.#listeners].map((listener) => listener.close(0)));
  }

  #accept(
    connection: AcceptedConnection,
    accept: (connection: AcceptedConnection) => ConnectionEvents,
  ): ConnectionEvents {
    if (this.#faults.refuse) {
      connection.terminate();
      return deaf;
    }
    const gated = gatedConnection(connection, this.#faults.networkGate);
    const events = delayed(accept(gated.connection), {
      clock: this.#clock,
      delayMs: () => this.#faults.delayMs,
      cut: () => connection.terminate(),
    });
    return this.#watch(connection, gated.gate(events));
  }

  #watch(connection: Connection, events: ConnectionEvents): ConnectionEvents {
    this.#connections.add(connection);
    return {
      ...events,
      onClose: (reason) => {
        this.#connections.delete(connection);
        events.onClose(reason);
      },
    };
  }

  /** A dial gets no response while the broker is cut off. */
  async #opens(url: string, { connectTimeoutMs, signal }: DialOptions): Promise<void> {
    const fail = (code: "TIMEOUT" | "ABORTED"): never => {
      throw new DialError(code, `${url}: the broker is cut off`);
    };
    const isLate = this.#clock.sleep(connectTimeoutMs, signal).then(
      () => fail("TIMEOUT"),
      () => fail("ABORTED"),
    );
    await Promise.race([this.#faults.networkGate.opened(), isLate]);
  }
}
