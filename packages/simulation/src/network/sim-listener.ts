// A listening port of one process: decides about upgrades, counts its connections, closes them.

import {
  type AbortControllerLike,
  type HttpRequest,
  type Listener,
  type ListenOptions,
  refusalOf,
} from "@millrace/runtime";
import type { SimProcess } from "../core/sim-process.js";
import { noteHandlerError, type World } from "../core/world.js";
import type { SimConnection } from "./sim-connection.js";

export interface Refusal {
  readonly status: number;
  readonly reason: string;
}

export class SimListener implements Listener {
  readonly host: string;
  readonly port: number;
  readonly process: SimProcess;
  readonly options: ListenOptions;
  readonly #world: World;
  readonly #connections = new Set<SimConnection>();
  readonly #streams = new Set<AbortControllerLike>();
  readonly #onStop: (listener: SimListener) => void;
  readonly #emptyWaiters: (() => void)[] = [];
  #isAccepting = true;

  constructor(context: {
    world: World;
    process: SimProcess;
    options: ListenOptions;
    port: number;
    onStop: (listener: SimListener) => void;
  }) {
    this.host = context.options.host;
    this.port = context.port;
    this.process = context.process;
    this.options = context.options;
    this.#world = context.world;
    this.#onStop = context.onStop;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  get connectionCount(): number {
    return this.#connections.size + this.#streams.size;
  }

  get isAccepting(): boolean {
    return this.#isAccepting && this.process.isAlive;
  }

  /** Why this connection is refused; undefined when it is welcome. */
  refusal(request: HttpRequest, isSized: boolean): Refusal | undefined {
    if (this.connectionCount >= this.options.limits.maxConnections) {
      this.violation(request.remoteAddress, "too many connections");
      return { status: 503, reason: "too many connections" };
    }
    if (isSized) {
      return this.options.onSizedConnection === undefined
        ? { status: 400, reason: "malformed HTTP request" }
        : undefined;
    }
    try {
      const decision = this.options.allowUpgrade(request);
      return decision === true ? undefined : refusalOf(decision);
    } catch (error) {
      noteHandlerError(this.#world, error);
      return { status: 500, reason: "deciding about the upgrade failed" };
    }
  }

  accept(connection: SimConnection, isSized: boolean): void {
    this.#connections.add(connection);
    connection.onClosed(() => {
      this.#connections.delete(connection);
      if (this.#connections.size === 0) {
        for (const wake of this.#emptyWaiters.splice(0)) {
          wake();
        }
      }
    });
    const { onConnection, onSizedConnection = onConnection } = this.options;
    connection.open(isSized ? onSizedConnection : onConnection);
  }

  /** Counts a streamed response as a connection until it aborts. Returns false without room. */
  admitStream(stream: AbortControllerLike): boolean {
    const isFull = this.connectionCount >= this.options.limits.maxConnections;
    if (!this.#isAccepting || isFull || this.options.streamProblem?.() !== undefined) {
      return false;
    }
    this.#streams.add(stream);
    stream.signal.addEventListener("abort", () => this.#streams.delete(stream));
    return true;
  }

  violation(remoteAddress: string, reason: string): void {
    this.options.onViolation?.({ remoteAddress, reason });
  }

  stopAccepting(): Promise<void> {
    if (this.#isAccepting) {
      this.#isAccepting = false;
      this.#onStop(this);
    }
    return Promise.resolve();
  }

  async close(graceMs = 1000): Promise<void> {
    await this.stopAccepting();
    for (const stream of this.#streams) {
      stream.abort();
    }
    for (const connection of [...this.#connections]) {
      connection.close(1001, "going away");
    }
    if (this.#connections.size > 0) {
      await new Promise<void>((resolve) => {
        this.#emptyWaiters.push(resolve);
        this.#world.scheduler.schedule({
          delayMs: graceMs,
          kind: "net.grace",
          owner: this.process,
          run: () => {
            for (const connection of [...this.#connections]) {
              connection.terminate();
            }
          },
        });
      });
    }
  }
}
