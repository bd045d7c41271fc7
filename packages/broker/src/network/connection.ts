// A connection of the native protocol: hello first, then requests. Requests are dispatched in the
// order of their arrival, and answered as they complete. A malformed frame ends the connection.
//
//   new --hello--> open --(error, stop, idle)--> closing --> closed

import {
  correlationIdOf,
  decodeRequestFrame,
  encodeErrorResponse,
  NODE_FRAME_BYTES_MAX,
  type RequestFrame,
} from "@millrace/protocol";
import { type CloseReason, type Logger, printable, type Timer } from "@millrace/runtime";
import type { Introduction } from "../handlers/base/handler.js";
import { wireErrorOf } from "../util/wire-error.js";
import { refusalOf } from "./admission.js";
import { BaseConnection, type ConnectionOptions } from "./base-connection.js";
import { type CallHost, NativeCall } from "./native-call.js";
import { Receipts } from "./receipts.js";

/**
 * Requests up to this size are served even when the broker's budget is exceeded: they free more
 * than they hold.
 */
const SMALL_REQUEST_BYTES = 16 * 1024;
const PUSH_BACKLOG_BYTES = 16 * 1024;
/** RFC 6455, section 7.4.1. */
const CLOSE_PROTOCOL_ERROR = 1002;
const CLOSE_POLICY_VIOLATION = 1008;

export class ClientConnection extends BaseConnection {
  readonly #host: CallHost;
  readonly #helloTimer: Timer;
  readonly #receipts = new Receipts();
  #logger: Logger;
  #state: "new" | "open" | "closing" | "closed" = "new";
  /** Requests that wait for their turn, or for the client to take its responses. */
  readonly #queue: NativeCall[] = [];

  constructor(options: ConnectionOptions) {
    const { broker } = options;
    const { clock } = broker.runtime;
    super(options, {
      maxRequests: broker.config["connection.max.in.flight.requests"],
      maxBytes: broker.config["connection.max.in.flight.bytes"],
    });
    this.#logger = options.logger.child({ remoteAddress: this.remoteAddress });
    this.#host = {
      broker,
      operations: options.operations,
      caller: this,
      output: this.output,
      outstanding: this.outstanding,
      logger: () => this.#logger,
      onLoginFailed: (reason) => this.#refuse(CLOSE_POLICY_VIOLATION, reason),
      cut: (reason) => this.cut(reason),
    };
    this.#helloTimer = clock.setTimer(broker.config["connection.hello.timeout.ms"], () => {
      const missing = this.#state === "new" ? "hello" : "proof";
      this.#refuse(CLOSE_POLICY_VIOLATION, `no ${missing} in time`);
    });
  }

  onMessage(message: Uint8Array, releaseRequest?: () => void): void {
    if (this.#state === "closing" || this.#state === "closed") {
      releaseRequest?.();
      return;
    }
    const atMs = this.noteArrival(message);
    if (this.#receipts.take(message)) {
      releaseRequest?.();
      this.output.noteReceipt();
      return;
    }
    const call = new NativeCall(this.#host, message, releaseRequest, atMs);
    const { turns } = this.options;
    if (this.#queue.length > 0 || !this.#canServe || turns.areBusy) {
      this.#queue.push(call);
      this.awaitTurn();
    } else {
      this.#process(call);
      turns.count(this.options.broker.runtime.clock.monotonicMs() - atMs);
    }
    this.outstanding.adjustReading();
  }

  push(chunks: readonly Uint8Array[]): boolean {
    const hasRoom = this.socket.bufferedBytes <= PUSH_BACKLOG_BYTES;
    if (hasRoom) {
      this.output.send(chunks);
    }
    return hasRoom;
  }

  onPartial(): void {
    if (this.#receipts.isAgreed && this.#state === "open") {
      const receipt = this.#receipts.partial(this.noteActivity());
      if (receipt !== undefined && !this.output.isFull) {
        this.output.send([receipt]);
      }
    }
  }

  get receiptAgeMs(): number {
    return this.output.receiptAgeMs;
  }

  onClose({ code, error, reason }: CloseReason): void {
    this.#state = "closed";
    this.#helloTimer.cancel();
    this.outstanding.close();
    this.#dropQueue();
    this.notifyClosed();
    const fields = { code, reason: printable(error?.message ?? reason) };
    this.#logger.debug(fields, "connection closed");
    this.options.onClosed(this);
  }

  introduce(client: Introduction): void {
    this.#receipts.isAgreed = client.takesReceipts === true;
    this.output.sendsPieces = client.wantsPieces === true;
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

  becomeKnown(): void {
    this.#helloTimer.cancel();
    const { user } = this.credentials;
    if (this.isNode) {
      const { requests, responses } = this.options.nodeBudgets;
      this.outstanding.moveTo(requests);
      this.output.moveTo(responses);
      this.#logger.debug({}, "the client is a node of the cluster");
    } else {
      this.#logger = this.#logger.child({ user: user?.name });
      this.#logger.debug({}, "the client has logged in");
    }
    this.raiseFrameLimit();
  }

  raiseFrameLimit(): void {
    if (this.#state === "open" && !this.credentials.mustAuthenticate) {
      const bytes = this.options.broker.maxFrameBytes();
      this.socket.setMaxFrameBytes(this.isNode ? Math.max(bytes, NODE_FRAME_BYTES_MAX) : bytes);
    }
  }

  serveNext(): boolean {
    const next = this.#canServe ? this.#queue.shift() : undefined;
    if (next !== undefined) {
      this.#process(next);
      this.outstanding.adjustReading();
    }
    return this.#queue.length > 0 && this.#canServe;
  }

  /** Whether the client takes its responses, and no long message is in the way. */
  get #canServe(): boolean {
    const isHeld = this.pauses > 0 || this.output.isFull || this.output.isCrowded;
    return this.#state !== "closed" && !isHeld && !this.awaitsClock();
  }

  protected awaitTurn(): void {
    if (this.#queue.length > 0 && this.#canServe) {
      this.options.turns.join(this);
    }
  }

  protected isStuck(): boolean {
    return this.#queue.length > 0 && !this.#canServe;
  }

  protected close(reason: string): void {
    this.#state = "closing";
    this.socket.close(1000, reason);
  }

  /** Nothing more of this client is served. */
  #dropQueue(): void {
    this.options.turns.leave(this);
    for (const call of this.#queue.splice(0)) {
      call.end();
    }
  }

  #process(call: NativeCall): void {
    const { message, fits } = call;
    let frame: RequestFrame;
    try {
      frame = decodeRequestFrame(message);
    } catch (error) {
      const { error: name, message: text } = wireErrorOf(error);
      const correlationId = correlationIdOf(message);
      if (correlationId !== undefined) {
        this.output.send(encodeErrorResponse(correlationId, name, text));
      }
      call.end();
      this.#refuse(CLOSE_PROTOCOL_ERROR, `malformed frame: ${text}`);
      return;
    }
    const refusal = refusalOf(frame, {
      hasSaidHello: this.#state !== "new",
      standing: this.credentials.standing,
      refusal: this.credentials.refusal,
      isStopping: this.options.isStopping(),
      fits: fits || message.length <= SMALL_REQUEST_BYTES,
    });
    if (refusal !== undefined) {
      this.output.send(encodeErrorResponse(frame.correlationId, refusal.error, refusal.message));
      call.end();
      if (refusal.isFatal) {
        this.#refuse(CLOSE_POLICY_VIOLATION, refusal.message);
      }
      return;
    }
    call.serve(frame);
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
    this.socket.close(code, printable(reason, 100).slice(0, 120));
  }

  cut(reason: string): void {
    this.#state = "closing";
    this.#dropQueue();
    this.#logger.warn({ reason }, "connection cut");
    this.socket.terminate();
  }
}
