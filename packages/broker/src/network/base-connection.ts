// The base class of both protocols' connections: the caller that operations see, the accounting of
// requests in flight, the output gate and the idle timeout. A subclass decides which requests are
// admitted, and in which order they are served and answered.

import type {
  AcceptedConnection,
  CloseReason,
  ConnectionEvents,
  ConnectionSecurity,
  Logger,
} from "@millrace/runtime";
import { YoungSet } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type { CallConnection } from "../handlers/base/handler.js";
import type { NativeOperations } from "../handlers/native-operations.js";
import { Sender } from "../partitions/appending/sender.js";
import type { ByteBudget, ConnectionBudgets } from "../requests/byte-budget.js";
import type { Steps } from "../requests/caller.js";
import { ClientFacts } from "./client-facts.js";
import type { FairScheduler, Worker } from "./fair-scheduler.js";
import { OutputGate } from "./output-gate.js";
import { Outstanding, type OutstandingOptions } from "./outstanding.js";
import type { Peer } from "./peer.js";

export interface ConnectionOptions {
  /** Later connections to this broker have higher numbers. */
  readonly number: number;
  readonly connection: AcceptedConnection;
  readonly broker: BrokerServices;
  readonly operations: NativeOperations;
  readonly budgets: ConnectionBudgets;
  /** The budgets of the cluster's nodes, separate so that clients cannot delay them. */
  readonly nodeBudgets: ConnectionBudgets;
  readonly turns: FairScheduler;
  readonly logger: Logger;
  readonly credentials: Peer;
  /** While true, no new request is served. */
  readonly isStopping: () => boolean;
  readonly onClosed: (connection: BaseConnection) => void;
}

export abstract class BaseConnection implements ConnectionEvents, CallConnection, Worker {
  readonly sender = new Sender(this);
  readonly number: number;
  readonly facts: ClientFacts;
  readonly credentials: Peer;
  readonly waits = new YoungSet<() => void>();
  clientId: string | null = null;
  workMs = 0;
  protected readonly options: ConnectionOptions;
  protected readonly socket: AcceptedConnection;
  protected readonly output: OutputGate;
  protected readonly outstanding: Outstanding;
  /**
   * The pauses during which no further request is served, so that requests start in the order of
   * their arrival, and unsent responses cannot pile up.
   */
  protected pauses = 0;
  readonly #closeCallbacks = new Set<() => void>();
  #lastActivityMs: number;

  constructor(
    options: ConnectionOptions,
    limits: Pick<OutstandingOptions, "maxBytes" | "maxRequests">,
  ) {
    const { broker, budgets, connection } = options;
    const { clock } = broker.runtime;
    this.options = options;
    this.socket = connection;
    this.number = options.number;
    this.credentials = options.credentials;
    this.facts = new ClientFacts(clock.nowMs(), broker.figures);
    this.#lastActivityMs = clock.monotonicMs();
    this.outstanding = new Outstanding({
      connection,
      waits: this.waits,
      budget: budgets.requests,
      maxRequests: limits.maxRequests,
      maxBytes: limits.maxBytes,
      isStuck: () => this.isStuck(),
    });
    this.output = new OutputGate({
      clock,
      connection,
      budget: budgets.responses,
      maxBytes: broker.config["connection.max.output.bytes"],
      timeoutMs: broker.config["connection.output.timeout.ms"],
      onSent: (bytes) => this.facts.sent(bytes),
      onRoom: () => this.awaitTurn(),
      onStalled: () => this.cut("the client does not read its responses"),
    });
  }

  abstract onMessage(message: Uint8Array, releaseRequest?: () => void): void;
  abstract onClose(reason: CloseReason): void;
  abstract serveNext(): boolean;
  abstract introduce(client: { clientId: string | null; software: string }): void;
  /** Called once the peer has authenticated. */
  abstract becomeKnown(): void;
  /** Applies the current limit on the size of a frame. */
  abstract raiseFrameLimit(): void;
  /** Ends the connection at once. */
  abstract cut(reason: string): void;
  /** Ends the connection after its completed responses. */
  protected abstract close(reason: string): void;
  /** Joins the scheduler's queue if a request can be served. */
  protected abstract awaitTurn(): void;
  /** Returns whether received requests are waiting, so that reading must pause. */
  protected abstract isStuck(): boolean;

  /** Ends the connection at once, without a line in the log. The client notices even if this broker's port is blocked. */
  disconnect(): void {
    this.socket.reset?.();
    this.socket.terminate();
  }

  get remoteAddress(): string {
    return this.socket.remoteAddress;
  }

  get host(): string | undefined {
    return this.socket.host;
  }

  get security(): ConnectionSecurity | undefined {
    return this.socket.security;
  }

  get isOpen(): boolean {
    return this.socket.isOpen;
  }

  get isNode(): boolean {
    return this.credentials.standing === "node";
  }

  get responses(): ByteBudget {
    return this.options[this.isNode ? "nodeBudgets" : "budgets"].responses;
  }

  onDrain(): void {
    this.output.check();
  }

  inTurn<T>(work: () => T | Promise<T>): T | Promise<T> {
    return this.output.inTurn(work);
  }

  steps(): Steps {
    return this.options.turns.steps(this);
  }

  exclusiveSteps(): Steps {
    const steps = this.steps();
    return {
      next: (mustWait) => {
        const turn = steps.next(mustWait);
        return turn && this.pauseFor(turn);
      },
    };
  }

  /** Serves no further request until `wait` has resolved. */
  protected async pauseFor(wait: Promise<unknown>): Promise<void> {
    this.pauses++;
    await wait;
    this.pauses--;
    // The turn comes in a later round of the event loop, after the paused request's next slice.
    this.awaitTurn();
  }

  whenClosed(callback: () => void): () => void {
    this.#closeCallbacks.add(callback);
    return () => this.#closeCallbacks.delete(callback);
  }

  /** Closes the connection when it has been idle for too long. */
  sweep(nowMs: number): void {
    const maxIdleMs = this.options.broker.config["connections.max.idle.ms"];
    if (this.outstanding.requests > 0) {
      this.#lastActivityMs = nowMs;
    } else if (nowMs - this.#lastActivityMs > maxIdleMs) {
      this.close("idle");
    }
  }

  /** Resolves when no request is in flight. */
  whenIdle(): Promise<void> {
    return this.outstanding.whenIdle();
  }

  /** Whether a client's requests wait, because they might store a wrong time. Nodes must get their answers. */
  protected awaitsClock(): boolean {
    const { clock } = this.options.broker.fitness;
    if (this.isNode || !clock.isCheckingJump) {
      return false;
    }
    clock.afterCheck(this.#resume);
    return true;
  }

  readonly #resume = (): void => this.awaitTurn();

  /** Records the arrival of a message, and returns its time by the monotonic clock. */
  protected noteArrival(message: Uint8Array): number {
    this.facts.received(message.length);
    return this.noteActivity();
  }

  /** Starts the idle timeout again, and returns the time by the monotonic clock. */
  protected noteActivity(): number {
    this.#lastActivityMs = this.options.broker.runtime.clock.monotonicMs();
    return this.#lastActivityMs;
  }

  /** Drops unsent responses, ends long polls and notifies the subscribers of `whenClosed`. */
  protected notifyClosed(): void {
    this.output.close();
    for (const callback of [...this.waits, ...this.#closeCallbacks]) {
      callback();
    }
  }
}
