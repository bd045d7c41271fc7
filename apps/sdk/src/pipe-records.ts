// Writes the records of a loop to a Node or web stream, without reading ahead.

import { Supervisor } from "@millrace/client-consumer";
import {
  AbortSource,
  type OptionTable,
  readArgument,
  readOptions,
  rule,
  SLOW_CALLBACK_WARNING_MS,
  slowCallback,
  trueOrFalse,
  underSignal,
  withDefault,
} from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";

/** The parts of Node's `Writable` that `pipeRecords` uses. */
export interface NodeSink {
  /** True once the sink has closed. */
  readonly destroyed?: boolean;
  /** Calls back when the sink has taken the chunk. */
  write(chunk: never, callback: (error?: Error | null) => void): unknown;
  /** Calls back when the sink has finished. */
  end(callback: (error?: Error | null) => void): unknown;
  /** Ends the sink after an error. */
  destroy(): unknown;
  /** Adds a listener. */
  on(event: "close" | "error", listener: (error?: unknown) => void): unknown;
  /** Removes a listener. */
  off(event: "close" | "error", listener: (error?: unknown) => void): unknown;
}

/** The parts of a web `WritableStream` that `pipeRecords` uses. */
export interface WebSink<Chunk> {
  /** Locks the stream for one writer. */
  getWriter(): {
    readonly closed: Promise<unknown>;
    write(chunk: Chunk): Promise<void>;
    close(): Promise<void>;
    abort(reason: unknown): Promise<void>;
    releaseLock(): void;
  };
}

/** The options of `pipeRecords`. */
export interface PipeOptions {
  /** Ends the sink after the last record, and destroys it after an error. Default true. */
  readonly end?: boolean | undefined;
}

/** Both kinds of sink in one form. */
interface Writer<Chunk> {
  write(chunk: Chunk): Promise<void>;
  end(): Promise<void>;
  destroy(reason: unknown): void;
  release(): void;
}

const pipeOptions = { end: withDefault(trueOrFalse, true) } satisfies OptionTable<PipeOptions>;

const SINK = {
  name: "a call of the sink of pipeRecords",
  consequence: "no further record is read",
};
const DROPS_CALLBACKS =
  "pipeRecords: the sink has taken a record, but its write has not called back, as under Express' middleware compression; exempt this response from it, or call write in a for await loop";

/** A Node stream counts a chunk in `writableLength` until it calls back. Middleware replaces `write`. */
const hasDroppedCallback = (sink: object): boolean =>
  Object.hasOwn(sink, "write") && Object(sink).writableLength === 0;

const hasMethod = (value: unknown, name: string | symbol): boolean =>
  typeof Object(value)[name] === "function";

/** A socket is the end of a chain. Any other stream that can be read passes its chunks on. */
const isRelay = (sink: unknown): boolean =>
  hasMethod(sink, "read") && !hasMethod(sink, "setNoDelay");

/** A consumer's loop takes a signal, which ends it even while it waits for a record. */
interface Reader<Chunk> extends AsyncIterable<Chunk> {
  records(options: { readonly signal: AbortSignalLike }): AsyncIterator<Chunk>;
}

const isConsumer = <Chunk>(source: AsyncIterable<Chunk>): source is Reader<Chunk> =>
  hasMethod(source, "records") && hasMethod(source, "health");

const sourceRule = rule<unknown>(
  "a consumer, or an async generator over one, but no stream, because a stream reads ahead",
  (value) =>
    hasMethod(value, Symbol.asyncIterator) &&
    !hasMethod(value, "pipe") &&
    !hasMethod(value, "pipeTo"),
);
const sinkRule = rule<unknown>(
  "a Writable or a WritableStream, but no Transform or other Duplex except a socket, because those confirm what they have only buffered",
  (value) =>
    hasMethod(value, "getWriter") ||
    (hasMethod(value, "write") && hasMethod(value, "on") && !isRelay(value)),
);

function nodeWriter<Chunk>(sink: NodeSink, onFailed: (error: unknown) => void): Writer<Chunk> {
  let hasFailed = false;
  const fail = (error: unknown): void => {
    hasFailed = true;
    onFailed(error);
  };
  const onClose = (): void =>
    fail(new MillraceError("CLOSED", "the sink closed before the last record"));
  const confirmed = (start: (done: (error?: Error | null) => void) => void): Promise<void> =>
    new Promise((resolve) => start((error) => (error ? fail(error) : resolve())));
  sink.on("error", fail);
  sink.on("close", onClose);
  if (sink.destroyed === true) {
    onClose();
  }
  return {
    write: (chunk) => confirmed((done) => sink.write(chunk as never, done)),
    end: () => {
      sink.off("close", onClose);
      return confirmed((done) => sink.end(done));
    },
    destroy: () => {
      hasFailed = true;
      sink.destroy();
    },
    release: () => {
      sink.off("close", onClose);
      // A stream emits its error after the write's callback, and that must not end the process.
      if (!hasFailed) {
        sink.off("error", fail);
      }
    },
  };
}

function webWriter<Chunk>(sink: WebSink<Chunk>, onFailed: (error: unknown) => void): Writer<Chunk> {
  const writer = sink.getWriter();
  writer.closed.catch(onFailed);
  return {
    write: (chunk) => writer.write(chunk),
    end: () => writer.close(),
    destroy: (reason) => void writer.abort(reason).catch(() => undefined),
    release: () => writer.releaseLock(),
  };
}

/**
 * Writes each record of `source` to a Node `Writable` or a web `WritableStream`. It takes the next
 * record only when the sink has confirmed the last one, so a group or a queue commits only what the
 * sink has taken. Node's `pipeline` reads ahead, so a group and a queue refuse it.
 *
 * The source is a consumer, its `records()` or `batches()`, or an async generator over one of these.
 * @throws the error of the sink or of the source; MillraceError `INVALID_ARGUMENT`
 * @example
 * ```ts
 * const consumer = client.consumer({ group: "archive", topics: "orders" });
 * await pipeRecords(consumer, new WritableStream({ write: (record) => console.log(record.text()) }));
 * ```
 */
export async function pipeRecords<Chunk>(
  source: AsyncIterable<Chunk>,
  sink: NodeSink | WebSink<Chunk>,
  options: PipeOptions = {},
): Promise<void> {
  readArgument(source, "source", sourceRule);
  readArgument(sink, "sink", sinkRule);
  const { end } = readOptions(options, pipeOptions);
  const failed = new AbortSource();
  const onFailed = (error: unknown): void => failed.abort(error);
  const writer =
    "getWriter" in sink ? webWriter(sink, onFailed) : nodeWriter<Chunk>(sink, onFailed);
  const records = isConsumer(source)
    ? source.records({ signal: failed.signal })
    : source[Symbol.asyncIterator]();
  const next = (): Promise<IteratorResult<Chunk>> => underSignal(records.next(), failed.signal);
  const confirmed = async (step: Promise<void>, isWrite: boolean): Promise<void> => {
    const runtime = Supervisor.runtimeOf(source);
    const timer = runtime?.clock.setTimer(SLOW_CALLBACK_WARNING_MS, () =>
      isWrite && hasDroppedCallback(sink)
        ? onFailed(new MillraceError("INVALID_ARGUMENT", DROPS_CALLBACKS, { fatal: false }))
        : runtime.logger.warn({ callback: SINK.name }, slowCallback(SINK)),
    );
    try {
      await underSignal(step, failed.signal);
    } finally {
      timer?.cancel();
    }
  };
  let isWriting = false;
  try {
    for (let step = await next(); step.done !== true; step = await next()) {
      isWriting = true;
      await confirmed(writer.write(step.value), true);
      isWriting = false;
    }
    if (end) {
      await confirmed(writer.end(), false);
    }
  } catch (thrown) {
    const error = failed.signal.aborted ? failed.signal.reason : thrown;
    const left = records.return?.().catch(() => undefined);
    // The user's generator that waits for a record returns only when that record has come.
    if (isWriting || isConsumer(source)) {
      await left;
    }
    if (end) {
      writer.destroy(error);
    }
    throw error;
  } finally {
    writer.release();
  }
}
