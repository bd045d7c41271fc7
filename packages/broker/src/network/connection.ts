// One client's connection: hello first, then requests. Counts what is outstanding against the connection's
// credits and the broker's budget, stops reading from those who exceed them, hands requests to dispatch in
// the order they came, and sends answers as they are ready. A malformed frame ends the connection.
//
//   new --hello--> open --(error, stop, idle)--> closing --> closed

import {
  type ApiName,
  apiName,
  correlationIdOf,
  decodeRequestFrame,
  encodeErrorResponse,
  NODE_FRAME_BYTES_MAX,
  type RequestFrame,
  reasonOf,
} from "@millrace/protocol";
import {
  type AcceptedConnection,
  type CloseReason,
  type ConnectionEvents,
  type ConnectionSecurity,
  type Logger,
  printable,
  type Timer,
} from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type { CallConnection, ConnectionCall } from "../handlers/handler.js";
import { Sender } from "../partitions/sender.js";
import type { Steps } from "../requests/caller.js";
import { wireErrorOf } from "../wire-error.js";
import { refusalOf } from "./admission.js";
import { type ByteBudget, type ConnectionBudgets, noRoom } from "./byte-budget.js";
import { ClientFacts } from "./client-facts.js";
import { dispatch, errorReply, type Reply } from "./dispatch.js";
import { OutputGate } from "./output-gate.js";
import { Outstanding } from "./outstanding.js";
import type { Peer } from "./peer.js";
import type { Received } from "./received.js";
import type { FairScheduler, Worker } from "./turns.js";

/** Requests up to this size are served even when the broker's budget is exceeded: they free more than they hold. */
const SMALL_REQUEST_BYTES = 16 * 1024;
/** RFC 6455, section 7.4.1. */
const CLOSE_PROTOCOL_ERROR = 1002;
const CLOSE_POLICY_VIOLATION = 1008;

export interface ClientConnectionOptions {
  /** As in `CallConnection`. */
  readonly number: number;
  readonly connection: AcceptedConnection;
  readonly broker: BrokerServices;
  readonly budgets: ConnectionBudgets;
  /** The budgets of the cluster's nodes, separate so that clients cannot delay them. */
  readonly nodeBudgets: ConnectionBudgets;
  readonly turns: FairScheduler;
  readonly logger: Logger;
  readonly credentials: Peer;
  /** While true requests are answered with BROKER_NOT_AVAILABLE. */
  readonly isStopping: () => boolean;
  readonly onClosed: (connection: ClientConnection) => void;
}

const noBytes = new Uint8Array(0);

export class ClientConnection implements ConnectionEvents, CallConnection, Worker {
  readonly sender = new Sender(this);
  readonly number: number;
  readonly facts: ClientFacts;
  clientId: string | null = null;
  readonly #options: ClientConnectionOptions;
  readonly #connection: AcceptedConnection;
  readonly #output: OutputGate;
  readonly #helloTimer: Timer;
  #logger: Logger;
  #state: "new" | "open" | "closing" | "closed" = "new";
  readonly #outstanding: Outstanding;
  #lastActivityMs: number;
  readonly credentials: Peer;
  workMs = 0;
  /** Requests that wait for their turn, or for the client to take its responses. */
  readonly #queue: Received[] = [];
  readonly #closeCallbacks = new Set<() => void>();
  readonly waits = new Set<() => void>();

  constructor(options: ClientConnectionOptions) {
    const { connection, credentials, broker, budgets } = options;
    const { clock } = broker.runtime;
    this.#options = options;
    this.credentials = credentials;
    this.number = options.number;
    this.#connection = connection;
    this.#logger = options.logger.child({ remoteAddress: connection.remoteAddress });
    this.#lastActivityMs = clock.monotonicMs();
    this.facts = new ClientFacts(clock.nowMs(), broker.figures);
    this.#outstanding = new Outstanding({
      connection,
      waits: this.waits,
      budget: budgets.requests,
      maxRequests: broker.config["connection.max.in.flight.requests"],
      maxBytes: broker.config["connection.max.in.flight.bytes"],
      isStuck: () => this.#queue.length > 0 && !this.#canServe,
    });
    this.#output = new OutputGate({
      clock,
      connection,
      budget: budgets.responses,
      maxBytes: broker.config["connection.max.output.bytes"],
      timeoutMs: broker.config["connection.output.timeout.ms"],
      onSent: (bytes) => this.facts.sent(bytes),
      onRoom: () => this.#awaitTurn(),
      onStalled: () => this.cut("the client does not read its answers"),
    });
    this.#helloTimer = clock.setTimer(broker.config["connection.hello.timeout.ms"], () => {
      const missing = this.#state === "new" ? "hello" : "proof";
      this.#refuse(CLOSE_POLICY_VIOLATION, `no ${missing} in time`);
    });
  }

  get remoteAddress(): string {
    return this.#connection.remoteAddress;
  }

  get host(): string | undefined {
    return this.#connection.host;
  }

  get isNode(): boolean {
    return this.credentials.standing === "node";
  }

  get responses(): ByteBudget {
    return this.#options[this.isNode ? "nodeBudgets" : "budgets"].responses;
  }

  get security(): ConnectionSecurity | undefined {
    return this.#connection.security;
  }

  get isOpen(): boolean {
    return this.#connection.isOpen;
  }

  onMessage(message: Uint8Array, letGo?: () => void): void {
    if (this.#state === "closing" || this.#state === "closed") {
      letGo?.();
      return;
    }
    this.#lastActivityMs = this.#options.broker.runtime.clock.monotonicMs();
    this.facts.received(message.length);
    const fits = this.#outstanding.add(message.length);
    const atMs = this.#lastActivityMs;
    const received: Received = { message, countedBytes: message.length, letGo, fits, atMs };
    const { turns } = this.#options;
    if (this.#queue.length > 0 || !this.#canServe || turns.areBusy) {
      this.#queue.push(received);
      this.#awaitTurn();
    } else {
      this.#process(received);
      turns.count(this.#options.broker.runtime.clock.monotonicMs() - this.#lastActivityMs);
    }
    this.#outstanding.adjustReading();
  }

  onDrain(): void {
    this.#output.check();
  }

  onClose({ code, error, reason }: CloseReason): void {
    this.#state = "closed";
    this.#helloTimer.cancel();
    this.#outstanding.close();
    this.#dropQueue();
    this.#output.close();
    for (const callback of [...this.waits, ...this.#closeCallbacks]) {
      callback();
    }
    const fields = { code, reason: printable(error?.message ?? reason) };
    this.#logger.debug(fields, "connection closed");
    this.#options.onClosed(this);
  }

  introduce(client: { clientId: string | null; software: string }): void {
    if (!this.credentials.mustAuthenticate) {
      this.#helloTimer.cancel();
    }
    this.clientId = client.clientId;
    this.facts.introduced(client.software);
    this.#logger = this.#logger.child({
      clientId: printable(client.clientId ?? ""),
      software: printable(client.software),
    });
    if (this.#state === "new") {
      this.#state = "open";
      this.raiseFrameLimit();
      this.#logger.debug({}, "client connected");
    }
  }

  /** It has proved who it is. */
  becomeKnown(): void {
    this.#helloTimer.cancel();
    const { user } = this.credentials;
    if (this.isNode) {
      const { requests, responses } = this.#options.nodeBudgets;
      this.#outstanding.moveTo(requests);
      this.#output.moveTo(responses);
      this.#logger.debug({}, "the client is a node of the cluster");
    } else {
      this.#logger = this.#logger.child({ user: user?.name });
      this.#logger.debug({}, "the client has logged in");
    }
    this.raiseFrameLimit();
  }

  /** The largest frame grew or shrank with the topics' configuration. */
  raiseFrameLimit(): void {
    if (this.#state === "open" && !this.credentials.mustAuthenticate) {
      const bytes = this.#options.broker.maxFrameBytes();
      this.#connection.setMaxFrameBytes(
        this.isNode ? Math.max(bytes, NODE_FRAME_BYTES_MAX) : bytes,
      );
    }
  }

  inTurn<T>(work: () => T | Promise<T>): T | Promise<T> {
    return this.#output.inTurn(work);
  }

  steps(): Steps {
    return this.#options.turns.steps(this);
  }

  whenClosed(callback: () => void): () => void {
    this.#closeCallbacks.add(callback);
    return () => this.#closeCallbacks.delete(callback);
  }

  /** Closes the connection when it has been idle for too long. */
  sweep(nowMs: number): void {
    if (this.#outstanding.requests > 0) {
      this.#lastActivityMs = nowMs;
    } else if (
      nowMs - this.#lastActivityMs >
      this.#options.broker.config["connections.max.idle.ms"]
    ) {
      this.#state = "closing";
      this.#connection.close(1000, "idle");
    }
  }

  /** Resolves when nothing is in flight any more. */
  whenIdle(): Promise<void> {
    return this.#outstanding.whenIdle();
  }

  serveNext(): boolean {
    const next = this.#canServe ? this.#queue.shift() : undefined;
    if (next !== undefined) {
      this.#process(next);
      this.#outstanding.adjustReading();
    }
    return this.#queue.length > 0 && this.#canServe;
  }

  /** Whether the client takes its responses. */
  get #canServe(): boolean {
    return this.#state !== "closed" && !this.#output.isFull && !this.#output.isCrowded;
  }

  #awaitTurn(): void {
    if (this.#queue.length > 0 && this.#canServe) {
      this.#options.turns.join(this);
    }
  }

  /** Nothing more of this client is served. */
  #dropQueue(): void {
    this.#options.turns.leave(this);
    for (const received of this.#queue.splice(0)) {
      this.#release(received);
    }
  }

  #process(received: Received): void {
    const { message, fits } = received;
    let frame: RequestFrame;
    try {
      frame = decodeRequestFrame(message);
    } catch (error) {
      const { error: name, message: text } = wireErrorOf(error);
      const correlationId = correlationIdOf(message);
      if (correlationId !== undefined) {
        this.#output.send(encodeErrorResponse(correlationId, name, text));
      }
      this.#release(received);
      this.#refuse(CLOSE_PROTOCOL_ERROR, `malformed frame: ${text}`);
      return;
    }
    const refusal = refusalOf(frame, {
      hasSaidHello: this.#state !== "new",
      standing: this.credentials.standing,
      refusal: this.credentials.refusal,
      isStopping: this.#options.isStopping(),
      fits: fits || message.length <= SMALL_REQUEST_BYTES,
    });
    if (refusal !== undefined) {
      this.#output.send(encodeErrorResponse(frame.correlationId, refusal.error, refusal.message));
      this.#release(received);
      if (refusal.isFatal) {
        this.#refuse(CLOSE_POLICY_VIOLATION, refusal.message);
      }
      return;
    }
    this.#serve(frame, received);
  }

  #serve(frame: RequestFrame, received: Received): void {
    const api = apiName(frame.apiKey) as ApiName;
    const { correlationId, body, records } = frame;
    let held: Promise<unknown> | undefined;
    const call: Omit<ConnectionCall, "access"> = {
      caller: this,
      startedAtMs: received.atMs,
      records,
      releaseRecords: received.letGo,
      letGo: (stillHeldBytes) => this.#letGo(received, stillHeldBytes),
      holdUntil: (work) => {
        held = work;
      },
    };
    const finish = (reply: Reply): void => {
      const { chunks, release } = this.#output.mayTake(reply) ? reply : fail(noRoom());
      this.#output.send(chunks, release);
      if (held === undefined) {
        this.#release(received);
      } else {
        const settled = (): void => this.#release(received);
        held.then(settled, settled);
      }
    };
    const fail = (error: unknown): Reply =>
      errorReply(this.#options.broker, { api, correlationId, logger: this.#logger }, error);
    const refuse = (error: unknown): void => {
      finish(fail(error));
      if (api === "authenticate") {
        this.#refuse(CLOSE_POLICY_VIOLATION, reasonOf(error));
      }
    };
    try {
      const answer = dispatch(this.#options.broker, { api, correlationId, body, call });
      if (answer instanceof Promise) {
        answer.then(finish, refuse).catch((error: unknown) => {
          this.#logger.error({ api, error }, "an answer could not be sent");
          this.cut("internal error");
        });
      } else {
        finish(answer);
      }
    } catch (error) {
      refuse(error);
    }
  }

  /** The request has been served, or never will be. */
  #release(received: Received): void {
    this.#letGo(received, 0);
    this.#outstanding.remove();
  }

  /** The message is not needed any more: from now on the request counts `stillHeldBytes`, or less if it was smaller. */
  #letGo(received: Received, stillHeldBytes: number): void {
    received.letGo?.();
    received.message = noBytes;
    received.letGo = undefined;
    const freedBytes = Math.max(0, received.countedBytes - stillHeldBytes);
    received.countedBytes -= freedBytes;
    this.#outstanding.free(freedBytes);
  }

  /** Ends the connection because of what the client did. Completed responses are still sent. */
  #refuse(code: number, reason: string): void {
    if (this.#state === "closing" || this.#state === "closed") {
      return;
    }
    this.#state = "closing";
    this.#dropQueue();
    this.#logger.warn({ reason: printable(reason) }, "connection refused");
    // A close frame's reason has at most 123 bytes; ours are ASCII after `printable`.
    this.#connection.close(code, printable(reason, 100).slice(0, 120));
  }

  /** Ends the connection at once. */
  cut(reason: string): void {
    this.#state = "closing";
    this.#dropQueue();
    this.#logger.warn({ reason }, "connection cut");
    this.#connection.terminate();
  }
}
