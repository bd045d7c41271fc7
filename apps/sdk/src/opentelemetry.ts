/**
 * Tracing with OpenTelemetry: `new Millrace({ bootstrap, tracing: openTelemetry()
 * })`. Needs `@opentelemetry/api`, and a tracer provider that the application registers. The spans
 * follow [the conventions for
 * messaging](https://opentelemetry.io/docs/specs/semconv/messaging/messaging-spans/), version 1.45.
 * @packageDocumentation
 */

import { describeCauses, ownRecordId } from "@millrace/client-core";
import type { ProducerRecord } from "@millrace/client-producer";
import { reasonOf } from "@millrace/protocol";
import { createTextDecoder } from "@millrace/runtime";
import {
  type Attributes,
  type Context,
  context,
  createContextKey,
  type Link,
  propagation,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  type TextMapGetter,
  trace,
} from "@opentelemetry/api";
import type {
  RecordsToSend,
  TracedAttempt,
  TracedClient,
  TracedSend,
  TracedStep,
  Tracing,
} from "./tracing.js";
import { shownBytes } from "./typed/shown-bytes.js";

export type { TracedAttempt, TracedClient, TracedSend, Tracing } from "./tracing.js";

/** Headers of a record, to be sent or read. */
type Headers = readonly { readonly key: string; readonly value: Uint8Array | string | null }[];

/** A record that was read, with types or without. */
export interface ReceivedRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly headers: Headers;
}

/** By default, the SDKs drop a span's links beyond this number. */
const LINKS_MAX = 128;
/** Holds the context that `newTrace` has left. */
const LEFT_CONTEXT = createContextKey("millrace: the context before a new trace");

const decoder = createTextDecoder();

const fromHeaders: TextMapGetter<Headers> = {
  keys: (headers) => headers.map(({ key }) => key),
  get(headers, name) {
    const value = headers.find(({ key }) => key === name)?.value ?? undefined;
    return typeof value === "object" ? decoder.decode(value) : value;
  },
};

const contextIn = (headers: Headers): Context =>
  propagation.extract(ROOT_CONTEXT, headers, fromHeaders);

/** Made by `openTelemetry()`. */
export class OpenTelemetryTracing implements Tracing {
  readonly #tracer = trace.getTracer("millrace");

  /** @internal */
  async traceSend<T>(
    input: RecordsToSend,
    send: (records: RecordsToSend) => Promise<T>,
    about: TracedSend,
  ): Promise<T> {
    const records = readable(input);
    if (records === undefined) {
      // The producer reports their errors.
      return send(input);
    }
    // A record may carry a context already: it was read elsewhere, or its sender knows better. That
    // context stays.
    const fields = propagation.fields();
    const contexts = records.map(({ headers = [] }) => {
      const own = headers.some(({ key }) => fields.includes(key)) ? contextIn(headers) : undefined;
      // Baggage alone is no trace.
      return own && trace.getSpanContext(own) && own;
    });
    const given = contexts.filter((each) => each !== undefined);
    const parent = (about.isDeadLetter ? given[0] : undefined) ?? context.active();
    const left = parent.getValue(LEFT_CONTEXT) as Context | undefined;
    const attributes = { ...attributesOf(about), ...countOf(input) };
    const span = this.#start("send", records, {
      kind: SpanKind.PRODUCER,
      attributes,
      links: left === undefined ? given : [left, ...given],
      parent,
    });
    const carrier: Record<string, string> = {};
    propagation.inject(trace.setSpan(parent, span), carrier);
    const added = Object.entries(carrier).map(([key, value]) => ({ key, value }));
    const traced = records.map((record, at) => {
      const { headers = [] } = record;
      const missing = added.filter(({ key }) => !headers.some((header) => header.key === key));
      return contexts[at] === undefined ? { ...record, headers: [...headers, ...missing] } : record;
    });
    return ended(span, async () => {
      const sent = await send(Array.isArray(input) ? traced : (traced[0] ?? input));
      span.setAttributes(placeOf(sent));
      return sent;
    });
  }

  /** @internal */
  traceAttempt<T>(
    record: ReceivedRecord,
    work: () => T | Promise<T>,
    about: TracedAttempt,
  ): Promise<T> {
    const { jobId, list } = about;
    const key = jobId === undefined ? null : shownBytes(Object(record).key ?? null);
    return this.#process(list ?? [record], work, {
      ...attributesOf(about),
      ...(about.group === undefined ? {} : { "messaging.consumer.group.name": about.group }),
      "messaging.millrace.delivery_attempt": about.attempt,
      ...(jobId === undefined ? {} : { "messaging.message.id": jobId }),
      ...(typeof key === "string" && { "messaging.millrace.job.key": key }),
      ...placeOf(record),
      ...countOf(list),
    });
  }

  traceStep<T>(work: () => T | PromiseLike<T>, about: TracedStep): Promise<T> {
    const attributes = {
      "messaging.destination.name": about.queue,
      "messaging.message.id": about.jobId,
      "messaging.millrace.step_attempt": about.attempt,
    };
    const span = this.#tracer.startSpan(`step ${about.name}`, { attributes });
    return ended(span, () =>
      context.with(trace.setSpan(context.active(), span), async () => await work()),
    );
  }

  /**
   * Runs `work` outside the active trace. Each record that it sends begins a new trace, with a link
   * to the active span. Use it where a job adds its own successor, whose trace would never end.
   */
  newTrace<T>(work: () => T): T {
    const active = context.active();
    return context.with(trace.deleteSpan(active).setValue(LEFT_CONTEXT, active), work);
  }

  /**
   * Does `work` in a span `process TOPIC`: for a record that a `for await` loop reads, where
   * nothing else can tell what belongs to it. The span continues the trace that the record was sent
   * in. For a list of records, or a batch, it links to the trace of each. `consumer.run` needs no
   * such call.
   */
  process<T>(
    records: ReceivedRecord | Iterable<ReceivedRecord>,
    work: () => T | Promise<T>,
  ): Promise<T> {
    if (Symbol.iterator in records) {
      const list = [...records];
      return this.#process(list, work, countOf(list));
    }
    return this.#process([records], work, placeOf(records));
  }

  #process<T>(
    records: readonly ReceivedRecord[],
    work: () => T | Promise<T>,
    attributes: Attributes,
  ): Promise<T> {
    const links = records.map(({ headers }) => contextIn(headers));
    // The active context is ignored: a run that began in a span would make one trace of a day's
    // records.
    const parent = (records.length === 1 ? links[0] : undefined) ?? ROOT_CONTEXT;
    const span = this.#start("process", records, {
      kind: SpanKind.CONSUMER,
      attributes,
      links,
      parent,
    });
    return ended(span, () => context.with(trace.setSpan(parent, span), work));
  }

  #start(
    operation: "process" | "send",
    records: readonly { readonly topic: string }[],
    options: {
      readonly kind: SpanKind;
      readonly attributes: Attributes;
      /** Where the records were made. */
      readonly links: readonly Context[];
      readonly parent: Context;
    },
  ): Span {
    const { attributes, kind, links, parent } = options;
    const [topic, ...others] = new Set(records.map((record) => record.topic));
    const isOne = topic !== undefined && others.length === 0;
    const name = isOne ? `${operation} ${topic}` : operation;
    const all = linksTo(links);
    const span = this.#tracer.startSpan(
      name,
      {
        kind,
        attributes: {
          "messaging.system": "millrace",
          "messaging.operation.name": operation,
          "messaging.operation.type": operation,
          ...(isOne ? { "messaging.destination.name": topic } : {}),
          ...attributes,
        },
        links: all.slice(0, LINKS_MAX),
      },
      parent,
    );
    // Child spans carry the other links, so that every record's trace leads here.
    for (let at = LINKS_MAX; at < all.length; at += LINKS_MAX) {
      const more = { links: all.slice(at, at + LINKS_MAX) };
      this.#tracer.startSpan(`links of ${name}`, more, trace.setSpan(parent, span)).end();
    }
    return span;
  }
}

/**
 * For the option `tracing` of `new Millrace({ ... })`. Keep it if you read with `for await`: see
 * `process`.
 */
export function openTelemetry(): OpenTelemetryTracing {
  return new OpenTelemetryTracing();
}

/** The span ends when the work does. */
async function ended<T>(span: Span, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const { code, name } = Object(error) as { readonly code?: unknown; readonly name?: unknown };
    const type = [code, name].find((each) => typeof each === "string") as string | undefined;
    span.recordException(error instanceof Error ? error : reasonOf(error));
    span.setAttribute("error.type", type ?? "_OTHER");
    const message = [reasonOf(error), ...describeCauses(error)].join("; caused by ");
    span.setStatus({ code: SpanStatusCode.ERROR, message });
    throw error;
  } finally {
    span.end();
  }
}

/** Each once. */
function linksTo(contexts: readonly Context[]): Link[] {
  const links = new Map<string, Link>();
  for (const each of contexts) {
    const made = trace.getSpanContext(each);
    if (made !== undefined) {
      links.set(made.spanId, { context: made });
    }
  }
  return [...links.values()];
}

function attributesOf({ clientId, server }: TracedClient): Attributes {
  return {
    ...(clientId === undefined ? {} : { "messaging.client.id": clientId }),
    ...(server === undefined
      ? {}
      : { "server.address": server.address, "server.port": server.port }),
  };
}

const countOf = (records: unknown): Attributes =>
  Array.isArray(records) ? { "messaging.batch.message_count": records.length } : {};

/** Nothing for several records: they may be in several places. */
function placeOf(record: unknown): Attributes {
  const { offset, partition } = Object(record) as Partial<ReceivedRecord>;
  return offset === undefined
    ? {}
    : {
        "messaging.destination.partition.id": String(partition),
        "messaging.millrace.offset": offset,
      };
}

/** Copies of the records; undefined when the producer is going to refuse one of them. */
function readable(input: RecordsToSend): ProducerRecord[] | undefined {
  try {
    const given = (Array.isArray(input) ? input : [input]) as readonly ProducerRecord[];
    // Each member by name: a record may be an object of a class, with getters.
    const records = given.map((record) => {
      const { topic, key, value, partition, headers, timestamp } = record;
      const { deliverAt, delayMs, replace, ttlMs } = record;
      const recordId = ownRecordId(record);
      const times = { timestamp, deliverAt, delayMs, ttlMs };
      const copy = headers && [...headers];
      // Unknown fields stay, so that the producer reports them.
      return {
        ...record,
        topic,
        key,
        value,
        partition,
        headers: copy,
        recordId,
        replace,
        ...times,
      };
    });
    const fits = records.every(
      ({ headers = [], topic }) =>
        typeof topic === "string" && headers.every(({ key }) => typeof key === "string"),
    );
    return fits && records.length > 0 ? records : undefined;
  } catch {
    return undefined;
  }
}
