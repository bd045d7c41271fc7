// One Kafka client's connection. Kafka answers in the order of the requests, so requests are served one after the other,
// but for produce requests: those that follow each other are appended at once and become durable together. A request that
// must wait stops the reading, so at most one read's worth of them is held. There is no hello: the first request in a
// version that is served lets larger ones in.

import {
  type ApiName,
  apis,
  type RequestHeader,
  readRequestHeader,
} from "@millrace/kafka-protocol";
import { apiName } from "@millrace/protocol";
import {
  type AcceptedConnection,
  type CloseReason,
  type ConnectionEvents,
  type ConnectionSecurity,
  createTextDecoder,
  type Logger,
  printable,
  type Timer,
} from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type { CallConnection } from "../handlers/handler.js";
import type { ByteBudget, ConnectionBudgets } from "../network/byte-budget.js";
import { ClientFacts } from "../network/client-facts.js";
import { OutputGate } from "../network/output-gate.js";
import type { Peer } from "../network/peer.js";
import type { FairScheduler, Worker } from "../network/turns.js";
import { Sender } from "../partitions/sender.js";
import type { Steps } from "../requests/caller.js";
import { wireErrorOf } from "../wire-error.js";
import { type Answered, apiOfKey, isForStrangers, serve, servedApi } from "./dispatch.js";
import type { KafkaCall } from "./handler.js";
import { loginStep } from "./sasl.js";
import { cut, NAME_LENGTH_MAX } from "./text-limits.js";
import { clientIdBytes, unservedReason } from "./unserved.js";

/** Produce requests that are appended and wait for the disk. Kafka's clients have at most five under way. */
const PRODUCES_MAX = 32;
const noBytes = new Uint8Array(0);
const decoder = createTextDecoder();
/** Room for an API, its versions and a remedy. */
const REASON_LENGTH_MAX = 400;
/** Stands in for the header that a SASL token lacks after SaslHandshake 0. */
const BARE_TOKEN: RequestHeader = {
  apiKey: apis.saslAuthenticate.key,
  apiVersion: 0,
  correlationId: 0,
};

export interface KafkaConnectionOptions {
  /** As in `CallConnection`. */
  readonly number: number;
  readonly connection: AcceptedConnection;
  readonly broker: BrokerServices;
  readonly budgets: ConnectionBudgets;
  readonly turns: FairScheduler;
  readonly logger: Logger;
  readonly credentials: Peer;
  /** While true nothing more is served. */
  readonly isStopping: () => boolean;
  readonly onClosed: (connection: KafkaConnection) => void;
}

interface Received {
  readonly name: ApiName;
  readonly header: RequestHeader;
  message: Uint8Array;
  /** The bytes that it counts against the budget. */
  countedBytes: number;
  /** When it came, by the monotonic clock. */
  readonly atMs: number;
  /** To be sent when all before it are. */
  answer: Answered | undefined;
  release: (() => void) | undefined;
}

export class KafkaConnection implements ConnectionEvents, CallConnection, Worker {
  readonly sender = new Sender(this);
  readonly number: number;
  readonly facts: ClientFacts;
  readonly isNode = false;
  /** A group member stays for its session, whatever becomes of its connection. */
  readonly keepsSessions = true;
  readonly credentials: Peer;
  readonly responses: ByteBudget;
  clientId: string | null = null;
  workMs = 0;
  readonly #options: KafkaConnectionOptions;
  readonly #connection: AcceptedConnection;
  readonly #output: OutputGate;
  readonly #logger: Logger;
  /** Came, and may not be served yet. */
  readonly #waiting: Received[] = [];
  /** Being served, in the order in which they are answered. */
  readonly #inService: Received[] = [];
  /** Also called when the client sends another request: that waits behind a fetch that waits for records. */
  readonly waits = new Set<() => void>();
  readonly #closeCallbacks = new Set<() => void>();
  readonly #idleCallbacks: (() => void)[] = [];
  /** Cuts a client that does not log in. */
  readonly #loginTimer: Timer | undefined;
  #leaveBudget: (() => void) | undefined;
  #isClosing = false;
  #isKnown = false;
  #hasLoggedRefusal = false;
  #expectsBareTokens = false;
  #lastActivityMs: number;

  constructor(options: KafkaConnectionOptions) {
    const { broker, budgets, connection } = options;
    const { clock } = broker.runtime;
    this.#options = options;
    this.number = options.number;
    this.#connection = connection;
    this.responses = budgets.responses;
    this.#logger = options.logger.child({
      remoteAddress: connection.remoteAddress,
      protocol: "kafka",
    });
    this.#lastActivityMs = clock.monotonicMs();
    this.facts = new ClientFacts(clock.nowMs(), broker.figures);
    this.credentials = options.credentials;
    if (this.credentials.mustAuthenticate) {
      const timeoutMs = broker.config["connection.hello.timeout.ms"];
      this.#loginTimer = clock.setTimer(timeoutMs, () =>
        this.#refuse("no login in time: give the client SASL credentials"),
      );
    }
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
  }

  get remoteAddress(): string {
    return this.#connection.remoteAddress;
  }

  get host(): string | undefined {
    return this.#connection.host;
  }

  get security(): ConnectionSecurity | undefined {
    return this.#connection.security;
  }

  get isOpen(): boolean {
    return this.#connection.isOpen;
  }

  onMessage(message: Uint8Array): void {
    const { broker, budgets, isStopping, turns } = this.#options;
    if (this.#isClosing || isStopping()) {
      this.#close("the broker is stopping");
      return;
    }
    const atMs = broker.runtime.clock.monotonicMs();
    this.#lastActivityMs = atMs;
    this.facts.received(message.length);
    const admitted = this.#admit(message);
    if (admitted === undefined) {
      return;
    }
    budgets.requests.count(message.length);
    this.#waiting.push({
      ...admitted,
      message,
      countedBytes: message.length,
      atMs,
      answer: undefined,
      release: undefined,
    });
    for (const interrupt of [...this.waits]) {
      interrupt();
    }
    if (turns.areBusy) {
      this.#awaitTurn();
    } else if (this.serveNext()) {
      this.#awaitTurn();
    }
    turns.count(broker.runtime.clock.monotonicMs() - atMs);
    this.#adjustReading();
  }

  /** Returns the request's API and header, or closes the connection. */
  #admit(message: Uint8Array): Pick<Received, "header" | "name"> | undefined {
    if (this.#expectsBareTokens) {
      return { name: "saslAuthenticate", header: BARE_TOKEN };
    }
    const refuse = (reason: string, api?: ApiName): undefined => {
      this.clientId ??= decoder.decode(clientIdBytes(message).subarray(0, NAME_LENGTH_MAX));
      this.#refuse(reason, api);
    };
    let header: RequestHeader;
    try {
      header = readRequestHeader(message);
    } catch (error) {
      return refuse(`${wireErrorOf(error).message}: check that the client speaks Kafka's protocol`);
    }
    const name = servedApi(header);
    if (name === undefined) {
      const known = apiOfKey(header.apiKey);
      return refuse(unservedReason(header, known), known);
    }
    if (this.credentials.mustAuthenticate && !isForStrangers(name)) {
      const remedy = "give the client SASL, with the mechanism SCRAM-SHA-256";
      return refuse(`${name} before a login: ${remedy}`, name);
    }
    return { name, header };
  }

  onDrain(): void {
    this.#output.check();
  }

  onClose({ code, reason }: CloseReason): void {
    this.#isClosing = true;
    this.#loginTimer?.cancel();
    this.#leaveBudget?.();
    this.#options.turns.leave(this);
    for (const received of this.#waiting.splice(0)) {
      this.#letGo(received, 0);
    }
    this.#output.close();
    for (const interrupt of [...this.waits, ...this.#closeCallbacks]) {
      interrupt();
    }
    this.#logger.debug({ code, reason: printable(reason) }, "connection closed");
    this.#options.onClosed(this);
  }

  /** It has logged in. */
  becomeKnown(): void {
    this.#loginTimer?.cancel();
    this.raiseFrameLimit();
  }

  introduce({ software }: { readonly software: string }): void {
    this.facts.introduced(software);
  }

  /** A request of a Kafka client holds batches of many partitions; nothing tells the client a limit. */
  raiseFrameLimit(): void {
    if (this.#isKnown && !this.credentials.mustAuthenticate) {
      this.#connection.setMaxFrameBytes(
        this.#options.broker.config["connection.max.in.flight.bytes"],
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
    if (this.#inService.length > 0) {
      this.#lastActivityMs = nowMs;
    } else if (
      nowMs - this.#lastActivityMs >
      this.#options.broker.config["connections.max.idle.ms"]
    ) {
      this.#close("idle");
    }
  }

  /** Resolves when nothing is in service any more. */
  whenIdle(): Promise<void> {
    return this.#inService.length === 0
      ? Promise.resolve()
      : new Promise((resolve) => this.#idleCallbacks.push(resolve));
  }

  serveNext(): boolean {
    const next = this.#canServe ? this.#waiting.shift() : undefined;
    if (next !== undefined) {
      this.#serve(next);
      this.#adjustReading();
    }
    return this.#canServe;
  }

  /** Whether there is a request whose turn it is. */
  get #canServe(): boolean {
    const [next] = this.#waiting;
    if (next === undefined || this.#isClosing || this.#output.isFull || this.#output.isCrowded) {
      return false;
    }
    const last = this.#inService.at(-1);
    const isRow = last?.name === "produce" && next.name === "produce";
    return last === undefined || (isRow && this.#inService.length < PRODUCES_MAX);
  }

  #awaitTurn(): void {
    if (this.#canServe) {
      this.#options.turns.join(this);
    }
  }

  #serve(received: Received): void {
    const { name, header, message } = received;
    this.#inService.push(received);
    const finish = (answer: Answered): void => {
      received.answer = answer;
      this.#sendAnswers();
    };
    try {
      const createCall = (clientId: string | null): Omit<KafkaCall, "access"> => {
        this.#know(clientId);
        return this.#callOf(received);
      };
      const answer =
        header === BARE_TOKEN
          ? this.#serveBareToken(message)
          : serve(this.#options.broker, { name, header, message, createCall });
      if (answer instanceof Promise) {
        answer.then(finish).catch((error: unknown) => {
          this.#logger.error({ error }, "an answer could not be sent");
          this.#connection.terminate();
        });
      } else {
        finish(answer);
      }
    } catch (error) {
      finish({ chunks: undefined });
      const request = `malformed request (${name}, version ${header.apiVersion})`;
      this.#refuse(`${request}: ${wireErrorOf(error).message}; try a newer client`, name);
    }
  }

  /** A bare token has no room for an error: a failed login closes the connection, as in Kafka. */
  async #serveBareToken(token: Uint8Array): Promise<Answered> {
    try {
      const { authBytes, user } = await loginStep(this.credentials, token);
      this.#expectsBareTokens = user === undefined;
      return { chunks: [authBytes] };
    } catch (error) {
      this.#refuse(wireErrorOf(error).message, "saslAuthenticate");
      return { chunks: undefined };
    }
  }

  #know(clientId: string | null): void {
    this.clientId = clientId && cut(clientId, NAME_LENGTH_MAX);
    if (!this.#isKnown) {
      this.#isKnown = true;
      this.raiseFrameLimit();
    }
  }

  #callOf(received: Received): Omit<KafkaCall, "access"> {
    return {
      caller: this,
      version: received.header.apiVersion,
      startedAtMs: received.atMs,
      records: noBytes,
      // The message's memory is not pooled, so logs keep the batches without a copy.
      releaseRecords: undefined,
      letGo: (stillHeldBytes) => this.#letGo(received, stillHeldBytes),
      holdUntil: () => {},
      whenSent: (release) => {
        received.release = release;
      },
      disconnect: (reason) => this.#refuse(reason, received.name),
      logRefusal: (reason) => this.#logRefusal(reason, received.name),
      expectBareTokens: () => {
        this.#expectsBareTokens = true;
      },
    };
  }

  /** All that are ready and have none before them that is not. */
  #sendAnswers(): void {
    const { figures, runtime } = this.#options.broker;
    while (this.#inService[0]?.answer !== undefined) {
      const { answer, atMs, header, release } = this.#inService[0];
      const api = apiName(header.apiKey);
      if (api !== undefined) {
        figures.answered(api, runtime.clock.monotonicMs() - atMs);
      }
      if (answer.chunks === undefined) {
        release?.();
      } else {
        this.#output.send(answer.chunks, release);
      }
      this.#letGo(this.#inService[0], 0);
      this.#inService.shift();
    }
    if (this.#inService.length === 0) {
      for (const resolve of this.#idleCallbacks.splice(0)) {
        resolve();
      }
    }
    this.#awaitTurn();
    this.#adjustReading();
  }

  /** The message is not needed any more: from now on it counts `stillHeldBytes`. */
  #letGo(received: Received, stillHeldBytes: number): void {
    received.message = noBytes;
    const freedBytes = Math.max(0, received.countedBytes - stillHeldBytes);
    received.countedBytes -= freedBytes;
    this.#options.budgets.requests.count(-freedBytes);
  }

  /** Reads on while nothing waits and the broker has room. */
  #adjustReading(): void {
    if (this.#isClosing) {
      return;
    }
    const budget = this.#options.budgets.requests;
    if (budget.isTight && this.#leaveBudget === undefined) {
      this.#leaveBudget = budget.whenRoom(() => {
        this.#leaveBudget = undefined;
        this.#adjustReading();
      });
    }
    if (this.#waiting.length > 0 || budget.isTight) {
      this.#connection.pauseReading();
    } else {
      this.#connection.resumeReading();
    }
  }

  /** Ends the connection at once. */
  cut(reason: string): void {
    this.#logger.warn(this.#logFields(reason), "connection cut");
    this.#connection.terminate();
  }

  #refuse(reason: string, api?: ApiName): void {
    this.#logger.warn(this.#logFields(reason, api), "connection refused");
    this.#close(reason);
  }

  /** Clients repeat a refused request, so only the first of a connection is logged. */
  #logRefusal(reason: string, api: ApiName): void {
    if (!this.#hasLoggedRefusal) {
      this.#hasLoggedRefusal = true;
      this.#logger.warn(this.#logFields(reason, api), "request refused");
    }
  }

  #logFields(reason: string, api?: ApiName): Record<string, string> {
    const { software } = this.facts;
    return {
      ...(this.clientId && { clientId: printable(this.clientId) }),
      ...(software !== "" && { software }),
      ...(api && { api }),
      reason: printable(reason, REASON_LENGTH_MAX),
    };
  }

  #close(reason: string): void {
    this.#isClosing = true;
    this.#connection.close(1000, printable(reason, 100));
  }
}
