// How a client is traced. Whatever knows a tracing system implements `Tracing`;
// `millrace/opentelemetry` does for OpenTelemetry.

import type { ConsumerRecord } from "@millrace/client-consumer";
import { objectWith, parseBootstrap } from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";

/** The argument of `producer.send`. */
export type RecordsToSend = ProducerRecord | readonly ProducerRecord[];

/** The context of each traced call. */
export interface TracedClient {
  /** As the client's options say it. */
  readonly clientId?: string | undefined;
  /** The broker's host and port, if the client was given only one. */
  readonly server?: { readonly address: string; readonly port: number } | undefined;
}

/** One call of `send`. */
export interface TracedSend extends TracedClient {
  /**
   * A consumer sends a record that failed for the last time: what it does belongs to that record.
   */
  readonly isDeadLetter: boolean;
}

/** One attempt to process a record. */
export interface TracedAttempt extends TracedClient {
  /** 1 for the first. */
  readonly attempt: number;
  /** The consumer group, if there is one. */
  readonly group: string | undefined;
  /** For `runBatches`, all records of the list. */
  readonly list?: readonly ConsumerRecord[];
  /** For a queue, the job's id. */
  readonly jobId?: string;
}

/** One try of a job's step. */
export interface TracedStep {
  readonly queue: string;
  readonly jobId: string;
  readonly name: string;
  /** 1 for the first. */
  readonly attempt: number;
}

/**
 * The interface of the option `tracing`. Each method runs the given function, and returns its
 * result or throws its error.
 */
export interface Tracing {
  /**
   * Wraps each `send` of a producer or a transaction. `send` takes the final records, for example
   * with added trace headers. In a transaction it resolves at once, with an empty object.
   * An error of the tracer itself is logged, and the records are sent all the same.
   */
  traceSend<T>(
    records: RecordsToSend,
    send: (records: RecordsToSend) => Promise<T>,
    about: TracedSend,
  ): Promise<T>;
  /** Wraps each call of a `consumer.run` handler. For `runBatches`, `record` is the first of `about.list`. */
  traceAttempt<T>(
    record: ConsumerRecord,
    work: () => T | Promise<T>,
    about: TracedAttempt,
  ): Promise<T>;
  /** Wraps each call of a step's function, within the attempt of its job. */
  traceStep?<T>(work: () => T | PromiseLike<T>, about: TracedStep): Promise<T>;
}

export const tracingRule = objectWith<Tracing>(
  "the result of openTelemetry() from millrace/opentelemetry",
  "traceSend",
  "traceAttempt",
);

/** @throws MillraceError `INVALID_ARGUMENT` for an address */
export function tracedClient(
  bootstrap: string | readonly string[],
  clientId: string | undefined,
): TracedClient {
  const [url = "", ...others] = parseBootstrap(bootstrap);
  const [, scheme, address = "", port] = /^(wss?):\/\/(\[.*?\]|[^:/?]*)(?::(\d+))?/.exec(url) ?? [];
  const server = { address, port: Number(port ?? (scheme === "wss" ? 443 : 80)) };
  return others.length === 0 ? { clientId, server } : { clientId };
}
