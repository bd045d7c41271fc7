// A connection of Kafka's protocol. Responses leave in request order, so requests are served one at
// a time. Consecutive produce requests are the exception: they are appended at once and become
// durable together. A waiting request pauses reading, which bounds the queue to one read. There is
// no hello: a client that needs no login may begin with a request of the full size.

import { type ApiName, apis, type RequestHeader } from "@millrace/kafka-protocol";
import { apiName } from "@millrace/protocol";
import {
  type CloseReason,
  createTextDecoder,
  type Logger,
  printable,
  type Timer,
} from "@millrace/runtime";
import { BaseConnection, type ConnectionOptions } from "../network/base-connection.js";
import type { Held } from "../network/outstanding.js";
import { cut } from "../util/cut.js";
import { wireErrorOf } from "../util/wire-error.js";
import { type Admitted, admit } from "./admission.js";
import { type ServedRequest, serve } from "./dispatch.js";
import type { KafkaApis } from "./kafka-operations.js";
import { loginStep } from "./security/sasl.js";
import type { KafkaCall } from "./translation/handler.js";
import { NAME_LENGTH_MAX } from "./translation/text-limits.js";
import { clientIdBytes } from "./unserved.js";

/**
 * Produce requests that are appended and wait for the disk. Kafka's clients have at most five under
 * way.
 */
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
const BARE_LOGIN: Admitted = { name: "saslAuthenticate", header: BARE_TOKEN };

/** Kafka's protocol gives clients no limits for requests in flight; `isStuck` bounds them. */
const NO_LIMITS = { maxRequests: Number.POSITIVE_INFINITY, maxBytes: Number.POSITIVE_INFINITY };

interface Received extends Admitted, Held {
  /** When it came, by the monotonic clock. */
  readonly atMs: number;
  /** To be sent when all before it are. */
  answer: ServedRequest | undefined;
  release: (() => void) | undefined;
}

export class KafkaConnection extends BaseConnection {
  readonly keepsSessions = true;
  readonly #apis: KafkaApis;
  readonly #logger: Logger;
  /** Requests that cannot be served yet. */
  readonly #waiting: Received[] = [];
  /** Requests in service, in the order of their responses. */
  readonly #inService: Received[] = [];
  /** Closes the connection of a client that does not log in. */
  readonly #loginTimer: Timer | undefined;
  #isClosing = false;
  #hasLoggedRefusal = false;
  #expectsBareTokens = false;

  constructor(options: ConnectionOptions, apis: KafkaApis) {
    super(options, NO_LIMITS);
    this.#apis = apis;
    const { config, runtime } = options.broker;
    this.#logger = options.logger.child({ remoteAddress: this.remoteAddress, protocol: "kafka" });
    if (this.credentials.mustAuthenticate) {
      this.#loginTimer = runtime.clock.setTimer(config["connection.hello.timeout.ms"], () =>
        this.#refuse("no login in time: give the client SASL credentials"),
      );
    }
    this.raiseFrameLimit();
  }

  onMessage(message: Uint8Array): void {
    const { broker, isStopping, turns } = this.options;
    if (this.#isClosing || isStopping()) {
      this.close("the broker is stopping");
      return;
    }
    const atMs = this.noteArrival(message);
    const admitted = this.#expectsBareTokens
      ? BARE_LOGIN
      : admit(this.#apis, message, this.credentials.mustAuthenticate);
    if ("reason" in admitted) {
      this.clientId ??= decoder.decode(clientIdBytes(message).subarray(0, NAME_LENGTH_MAX));
      this.#refuse(admitted.reason, admitted.api);
      return;
    }
    this.outstanding.hold(message.length);
    this.#waiting.push({
      message,
      countedBytes: message.length,
      releaseMessage: undefined,
      atMs,
      answer: undefined,
      release: undefined,
      ...admitted,
    });
    this.#endPolls();
    if (turns.areBusy) {
      this.awaitTurn();
    } else if (this.serveNext()) {
      this.awaitTurn();
    }
    turns.count(broker.runtime.clock.monotonicMs() - atMs);
    this.outstanding.adjustReading();
  }

  /** A request would wait behind a long poll, so it ends the poll. */
  #endPolls(): void {
    for (const interrupt of this.#waiting.length > 0 ? [...this.waits] : []) {
      interrupt();
    }
  }

  /** A long request begins its poll after its pause, when the next request may have arrived already. */
  protected override async pauseFor(wait: Promise<unknown>): Promise<void> {
    await super.pauseFor(wait);
    this.options.broker.runtime.clock.defer(() => this.#endPolls());
  }

  onClose({ code, reason }: CloseReason): void {
    this.#isClosing = true;
    this.#loginTimer?.cancel();
    this.outstanding.close();
    this.options.turns.leave(this);
    for (const received of this.#waiting.splice(0)) {
      this.outstanding.releaseRequest(received, 0);
    }
    this.notifyClosed();
    this.#logger.debug({ code, reason: printable(reason) }, "connection closed");
    this.options.onClosed(this);
  }

  becomeKnown(): void {
    this.#loginTimer?.cancel();
    this.raiseFrameLimit();
  }

  introduce({ software }: { readonly software: string }): void {
    this.facts.introduced(software);
  }

  /** A request of a Kafka client holds batches of many partitions; the client learns no limit. */
  raiseFrameLimit(): void {
    if (!this.credentials.mustAuthenticate) {
      this.socket.setMaxFrameBytes(this.options.broker.config["connection.max.in.flight.bytes"]);
    }
  }

  serveNext(): boolean {
    const next = this.#canServe ? this.#waiting.shift() : undefined;
    if (next !== undefined) {
      this.#serve(next);
      this.outstanding.adjustReading();
    }
    return this.#canServe;
  }

  /** Whether there is a request whose turn it is. */
  get #canServe(): boolean {
    const [next] = this.#waiting;
    const isHeld = this.pauses > 0 || this.output.isFull || this.output.isCrowded;
    if (next === undefined || this.#isClosing || isHeld || this.awaitsClock()) {
      return false;
    }
    const last = this.#inService.at(-1);
    const isRow = last?.name === "produce" && next.name === "produce";
    return last === undefined || (isRow && this.#inService.length < PRODUCES_MAX);
  }

  protected awaitTurn(): void {
    if (this.#canServe) {
      this.options.turns.join(this);
    }
  }

  protected isStuck(): boolean {
    return this.#waiting.length > 0;
  }

  #serve(received: Received): void {
    const { name, header, message } = received;
    this.#inService.push(received);
    this.outstanding.add();
    const finish = (answer: ServedRequest): void => {
      received.answer = answer;
      if (answer.pause !== undefined) {
        void this.pauseFor(answer.pause);
      }
      this.#sendAnswers();
    };
    try {
      const createCall = (clientId: string | null): Omit<KafkaCall, "access"> => {
        this.clientId = clientId && cut(clientId, NAME_LENGTH_MAX);
        return this.#callOf(received);
      };
      const answer =
        header === BARE_TOKEN
          ? this.#serveBareToken(message)
          : serve(this.options.broker, this.#apis, { name, header, message, createCall });
      if (answer instanceof Promise) {
        answer.then(finish).catch((error: unknown) => {
          this.#logger.error({ error }, "a response could not be sent");
          this.socket.terminate();
        });
      } else {
        finish(answer);
      }
    } catch (error) {
      finish({ chunks: undefined });
      const request = `malformed request (${name}, version ${header.apiVersion})`;
      this.#refuse(`${request}: ${wireErrorOf(error).message}`, name);
    }
  }

  /** A bare token has no room for an error: a failed login closes the connection, as in Kafka. */
  async #serveBareToken(token: Uint8Array): Promise<ServedRequest> {
    try {
      const { authBytes, user } = await loginStep(this.credentials, token);
      this.#expectsBareTokens = user === undefined;
      return { chunks: [authBytes] };
    } catch (error) {
      this.#refuse(wireErrorOf(error).message, "saslAuthenticate");
      return { chunks: undefined };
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
      releaseRequest: (stillHeldBytes) => this.outstanding.releaseRequest(received, stillHeldBytes),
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
    const { figures, runtime } = this.options.broker;
    while (this.#inService[0]?.answer !== undefined) {
      const { answer, atMs, header, release } = this.#inService[0];
      const api = apiName(header.apiKey);
      if (api !== undefined) {
        figures.answered(api, runtime.clock.monotonicMs() - atMs);
      }
      if (answer.chunks === undefined) {
        release?.();
      } else {
        this.output.send(answer.chunks, release);
      }
      this.outstanding.releaseRequest(this.#inService[0], 0);
      this.#inService.shift();
      this.outstanding.remove();
    }
    this.awaitTurn();
    this.outstanding.adjustReading();
  }

  cut(reason: string): void {
    this.#logger.warn(this.#logFields(reason), "connection cut");
    this.socket.terminate();
  }

  #refuse(reason: string, api?: ApiName): void {
    this.#logger.warn(this.#logFields(reason, api), "connection refused");
    this.close(reason);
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

  protected close(reason: string): void {
    this.#isClosing = true;
    this.outstanding.close();
    this.socket.close(1000, printable(reason, 100));
  }
}
