// One request of the native protocol, from its arrival to its response. It is the entry in its
// connection's queue, the holder of its bytes, and the `call` that the handler sees.

import {
  type ApiName,
  apiName,
  apis,
  encodeErrorResponse,
  encodeResponse,
  encodeResponseSliced,
  encodeResponseWithItems,
  isMillraceError,
  type RequestFrame,
  type RequestOf,
  readRequestSliced,
  reasonOf,
} from "@millrace/protocol";
import { type Logger, printable } from "@millrace/runtime";
import type { BrokerServices } from "../broker-services.js";
import type {
  CallConnection,
  ConnectionCall,
  ConnectionOperation,
  HandlerResponse,
} from "../handlers/base/handler.js";
import type { NativeOperations } from "../handlers/native-operations.js";
import { noRoom } from "../requests/byte-budget.js";
import { assertOpen } from "../requests/caller.js";
import { execute } from "../requests/execute.js";
import { hasLongList, isLongBody, runSliced } from "../requests/slices.js";
import type { Access } from "../security/access.js";
import { wireErrorOf } from "../util/wire-error.js";
import type { OutputGate } from "./output-gate.js";
import type { Held, Outstanding } from "./outstanding.js";
import { type Reply, sizeOf } from "./reply.js";

const noBytes = new Uint8Array(0);

/** The parts of a connection that all its requests share. */
export interface CallHost {
  readonly broker: BrokerServices;
  readonly operations: NativeOperations;
  readonly caller: CallConnection;
  readonly output: OutputGate;
  readonly outstanding: Outstanding;
  logger(): Logger;
  onLoginFailed(reason: string): void;
  /** Ends the connection at once. */
  cut(reason: string): void;
}

export class NativeCall implements Held, Omit<ConnectionCall, "access"> {
  message: Uint8Array;
  countedBytes: number;
  releaseMessage: (() => void) | undefined;
  /** Whether the message fits into the broker's budget. */
  readonly fits: boolean;
  readonly caller: CallConnection;
  readonly releaseRecords: (() => void) | undefined;
  startedAtMs: number;
  correlationId = 0;
  records: Uint8Array = noBytes;
  /** `execute` sets it. */
  access: Access | undefined;
  readonly #host: CallHost;
  #api: ApiName = "hello";
  #isLong = false;
  #heldUntil: Promise<unknown> | undefined;

  constructor(
    host: CallHost,
    message: Uint8Array,
    release: (() => void) | undefined,
    nowMs: number,
  ) {
    this.#host = host;
    this.caller = host.caller;
    this.message = message;
    this.countedBytes = message.length;
    this.releaseMessage = release;
    this.releaseRecords = release;
    this.startedAtMs = nowMs;
    host.outstanding.add();
    this.fits = host.outstanding.hold(message.length);
  }

  // These two are properties, because some handlers pass on a changed copy of their call.

  readonly releaseRequest = (stillHeldBytes: number): void =>
    this.#host.outstanding.releaseRequest(this, stillHeldBytes);

  readonly holdUntil = (work: Promise<unknown>): void => {
    this.#heldUntil = work;
  };

  /** Runs the handler synchronously up to its first wait. Every outcome becomes a response. */
  serve({ apiKey, body, correlationId, records }: RequestFrame): void {
    this.#api = apiName(apiKey) as ApiName;
    this.#isLong = isLongBody(this.message.length - records.length);
    this.correlationId = correlationId;
    this.records = records;
    try {
      const reply = this.#isLong
        ? this.#executeLong(body)
        : this.#execute(body.as(apis[this.#api].request, "body") as RequestOf<ApiName>);
      if (reply instanceof Promise) {
        reply.then(
          (later) => this.#send(later),
          (error: unknown) => this.#refuse(error),
        );
      } else {
        this.#send(reply);
      }
    } catch (error) {
      this.#refuse(error);
    }
  }

  /** The request has been served, or never will be. */
  end(): void {
    this.#host.outstanding.releaseRequest(this, 0);
    this.#host.outstanding.remove();
  }

  #executeLong(body: RequestFrame["body"]): Reply | Promise<Reply> {
    const request = runSliced(readRequestSliced(this.#api, body), this.caller.exclusiveSteps());
    if (!(request instanceof Promise)) {
      return this.#execute(request);
    }
    return request.then((decoded) => {
      assertOpen(this.caller);
      return this.#execute(decoded);
    });
  }

  /** The call does not keep the request, which would stay in memory during a long poll. */
  #execute(request: RequestOf<ApiName>): Reply | Promise<Reply> {
    const { broker, operations } = this.#host;
    const name = this.#api;
    const operation = operations[name] as ConnectionOperation<ApiName, BrokerServices>;
    const isAnsweredEarly = name === "produce" && (request as RequestOf<"produce">).acks === 0;
    const encode = this.#encode.bind(this);
    const isLong = this.#isLong;
    const exchange = { name, request, call: this, encode, sizeOf, isAnsweredEarly, isLong };
    return execute(broker, operation, exchange);
  }

  #encode(answer: HandlerResponse<ApiName>): Reply | Promise<Reply> {
    const { body, items, records, release } = answer;
    const { figures, runtime } = this.#host.broker;
    figures.answered(this.#api, runtime.clock.monotonicMs() - this.startedAtMs);
    if (items === undefined && (this.#isLong || hasLongList(body))) {
      return this.#encodeLong(answer);
    }
    const chunks =
      items === undefined
        ? encodeResponse(this.#api, this.correlationId, body, records)
        : encodeResponseWithItems(this.#api, this.correlationId, body, items);
    return { chunks, release, isBounded: records !== undefined };
  }

  #encodeLong({ body, records, release }: HandlerResponse<ApiName>): Reply | Promise<Reply> {
    const isBounded = records !== undefined;
    const work = encodeResponseSliced(this.#api, this.correlationId, body, records);
    const encoded = runSliced(work, this.caller.exclusiveSteps());
    return encoded instanceof Promise
      ? encoded.then((chunks) => ({ chunks, release, isBounded }))
      : { chunks: encoded, release, isBounded };
  }

  #send(reply: Reply): void {
    const { output } = this.#host;
    try {
      const { chunks, release } = output.mayTake(reply) ? reply : this.#errorReply(noRoom());
      output.send(chunks, release);
      if (this.#heldUntil === undefined) {
        this.end();
      } else {
        const end = this.end.bind(this);
        this.#heldUntil.then(end, end);
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #refuse(reason: unknown): void {
    try {
      this.#send(this.#errorReply(reason));
      if (this.#api === "authenticate") {
        this.#host.onLoginFailed(reasonOf(reason));
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    this.#host.logger().error({ api: this.#api, error }, "a response could not be sent");
    this.#host.cut("internal error");
  }

  /** Returns the response to a request that has failed, and logs the failure. */
  #errorReply(error: unknown): Reply {
    const api = this.#api;
    const logger = this.#host.logger();
    const { error: name, message } = wireErrorOf(error);
    this.#host.broker.figures.refused(api, name);
    if (isMillraceError(error) && name !== "UNKNOWN_SERVER_ERROR") {
      logger.debug({ api, error: name, reason: printable(message) }, "request refused");
    } else {
      logger.error({ api, error }, "a request failed unexpectedly");
    }
    const chunks = encodeErrorResponse(this.correlationId, name, message);
    return { chunks, release: undefined, isBounded: true };
  }
}
