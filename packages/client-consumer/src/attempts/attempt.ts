// One call of a handler: its context, its signal, and whether that signal has cut it short.

import { onAbort } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import {
  type AbortControllerLike,
  type AbortSignalLike,
  createAbortController,
} from "@millrace/runtime";
import type { ConsumerRecord } from "../consumer-record.js";
import type {
  Append,
  Cancel,
  KeyedRecordTransaction,
  PlatformAbortSignal,
  RecordContext,
  Send,
} from "./record-handler.js";
import { stopReasons } from "./stop-reasons.js";

export interface AttemptOptions {
  readonly record: ConsumerRecord;
  /** The records that a handler of `runBatches` gets. `record` is the first of them. */
  readonly list?: readonly ConsumerRecord[] | undefined;
  /** 1 for the record's first attempt. */
  readonly number: number;
  /** Aborts when the right to work on the record ends: its partition moves, or its lock is lost. */
  readonly lease: AbortSignalLike;
  /** Aborts when the run starts no more handlers, and only waits for the running ones. */
  readonly runEnd?: AbortSignalLike | undefined;
  readonly send?: Send | undefined;
  readonly append?: Append | undefined;
  readonly cancel?: Cancel | undefined;
}

const noTransaction = (): never => {
  const message = "send, append and cancel are for run(handler, { transactional: true })";
  throw new MillraceError("INVALID_ARGUMENT", message, { fatal: false });
};

const OWNER = Symbol("attempt");

/** Lets a handler that could wait for ever give way to the end of its run. Its signal then aborts, and its record comes again. */
export function stopIfRunHasEnded(context: RecordContext | undefined): void {
  (context as HandlerContext | undefined)?.[OWNER]?.stopIfRunHasEnded();
}

/** The handler's second argument. */
class HandlerContext implements KeyedRecordTransaction {
  readonly attempt: number;
  readonly append: Append;
  readonly cancel: Cancel;
  readonly send: Send;
  readonly #owner: Attempt;

  constructor(owner: Attempt, { append, cancel, number, send }: AttemptOptions) {
    this.#owner = owner;
    this.attempt = number;
    this.append = append ?? noTransaction;
    this.cancel = cancel ?? noTransaction;
    this.send = send ?? noTransaction;
  }

  get signal(): PlatformAbortSignal {
    return this.#owner.takeSignal() as PlatformAbortSignal;
  }

  get [OWNER](): Attempt {
    return this.#owner;
  }

  /** Makes `signal` an own property, because `{ ...context }` leaves out a getter of the class. */
  static exposeSignal(context: HandlerContext): void {
    const get = (): AbortSignalLike => context.#owner.takeSignal();
    Reflect.defineProperty(context, "signal", { configurable: true, enumerable: true, get });
  }
}

/** Defining a getter costs ten times as much as a proxy, so it waits until a context is copied. */
const copyable: ProxyHandler<HandlerContext> = {
  get: (context, key) => Reflect.get(context, key),
  ownKeys(context) {
    HandlerContext.exposeSignal(context);
    return Reflect.ownKeys(context);
  },
};

export class Attempt {
  readonly record: ConsumerRecord;
  readonly list: AttemptOptions["list"];
  readonly context: KeyedRecordTransaction;
  readonly #lease: AbortSignalLike;
  readonly #stopping: AbortSignalLike;
  readonly #runEnd: AbortSignalLike | undefined;
  /** Created when the handler takes its signal, which most handlers never do. */
  #controller: AbortControllerLike | undefined;
  #unlink: readonly (() => void)[] | undefined;
  #timeout: MillraceError | undefined;
  #isOver = false;
  #hasGivenWay = false;

  /** @param stopping aborts when the reader's `close` tells its handlers to stop */
  constructor(options: AttemptOptions, stopping: AbortSignalLike) {
    this.record = options.record;
    this.list = options.list;
    this.#lease = options.lease;
    this.#stopping = stopping;
    this.#runEnd = options.runEnd;
    this.context = new Proxy(new HandlerContext(this, options), copyable);
  }

  /** The error of its time limit; undefined unless that has passed. */
  get timeout(): MillraceError | undefined {
    return this.#timeout;
  }

  /** Whether the record has been taken away from the handler, which need not know that. */
  get isRevoked(): boolean {
    return this.#stopping.aborted || this.#lease.aborted || this.#hasGivenWay;
  }

  /** Whether the handler has taken its signal, and the signal has aborted before its end. */
  get isCutShort(): boolean {
    return this.#controller?.signal.aborted === true;
  }

  /** Whether the handler has returned or thrown. */
  get isOver(): boolean {
    return this.#isOver;
  }

  takeSignal(): AbortSignalLike {
    this.#controller ??= this.#createController();
    return this.#controller.signal;
  }

  timeOut(error: MillraceError): void {
    this.#timeout = error;
    this.#controller?.abort(error);
  }

  stopIfRunHasEnded(): void {
    if (this.#runEnd?.aborted === true) {
      this.#hasGivenWay = true;
      this.#controller ??= this.#createController();
      this.#controller.abort(stopReasons.runEnded());
    }
  }

  /** The handler has returned or thrown, so later events do not abort its signal. */
  end(): void {
    this.#isOver = true;
    if (this.#unlink !== undefined) {
      for (const unlink of this.#unlink) {
        unlink();
      }
    }
  }

  #createController(): AbortControllerLike {
    const controller = createAbortController();
    const sources = this.#isOver ? [] : [this.#stopping, this.#lease];
    const reason = this.#timeout ?? sources.find(({ aborted }) => aborted)?.reason;
    if (reason === undefined) {
      this.#unlink = sources.map((each) => onAbort(each, () => controller.abort(each.reason)));
    } else {
      controller.abort(reason);
    }
    return controller;
  }
}
