import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { silentLogger } from "@millrace/runtime";
import { type RunningServer, startServer } from "@millrace/server";
import {
  context,
  propagation,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
} from "@opentelemetry/api";
import {
  InMemorySpanExporter,
  NodeTracerProvider,
  type ReadableSpan,
  SimpleSpanProcessor,
} from "@opentelemetry/sdk-trace-node";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { type ConsumerRecord, defineQueue, isMillraceError, json, Millrace } from "./index.js";
import { openTelemetry } from "./opentelemetry.js";

const directory = mkdtempSync(join(tmpdir(), "millrace-tracing-"));
const exporter = new InMemorySpanExporter();
const provider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
const tracing = openTelemetry();
let server: RunningServer;
let client: Millrace;
let topic = "";
let topics = 0;

beforeAll(async () => {
  provider.register();
  server = await startServer({ port: 0, dataDirectory: directory, logger: silentLogger });
});

beforeEach(async () => {
  client = new Millrace({
    bootstrap: server.url,
    clientId: "shop",
    logger: silentLogger,
    tracing,
  });
  topic = `orders-${topics++}`;
  await client.admin().createTopic(topic);
  exporter.reset();
});

afterEach(() => client.close());

afterAll(async () => {
  await server.stop();
  await provider.shutdown();
  rmSync(directory, { recursive: true });
});

const spans = (name: string): ReadableSpan[] =>
  exporter.getFinishedSpans().filter((span) => span.name === name);

function only(name: string): ReadableSpan {
  const [span, ...others] = spans(name);
  if (span === undefined || others.length > 0) {
    const names = exporter.getFinishedSpans().map((each) => each.name);
    throw new Error(`expected one span "${name}" among ${names.join(", ")}`);
  }
  return span;
}

const linked = (span: ReadableSpan): string[] => span.links.map(({ context }) => context.spanId);
const idOf = (span: ReadableSpan): string => span.spanContext().spanId;
const traceOf = (span: ReadableSpan): string => span.spanContext().traceId;

/** As a request handler of the application would: `work` runs in a span of its own. */
const within = <T>(name: string, work: (span: Span) => Promise<T>): Promise<T> =>
  trace.getTracer("app").startActiveSpan(name, async (span) => {
    try {
      return await work(span);
    } finally {
      span.end();
    }
  });

/** Reads the topic from its start until `count` attempts were made. */
async function run(
  count: number,
  handler: (record: ConsumerRecord) => unknown,
  options = {},
): Promise<void> {
  const stop = new AbortController();
  let attempts = 0;
  const consumer = client.consumer({ group: `${topic}-mailer`, topics: topic, from: "earliest" });
  await consumer.run(
    (record) => {
      attempts++;
      if (attempts >= count) {
        stop.abort();
      }
      return handler(record);
    },
    { ...options, signal: stop.signal },
  );
  await consumer.close();
}

describe("a record that run() processes", () => {
  it("is in the trace of the request that sent it, and so is what its handler does", async () => {
    await within("POST /orders", () => client.producer().send({ topic, key: "42", value: "paid" }));
    await within("start of the service", () =>
      run(1, () => within("INSERT", () => Promise.resolve())),
    );
    const send = only(`send ${topic}`);
    const processing = only(`process ${topic}`);
    expect(send.parentSpanContext?.spanId).toBe(idOf(only("POST /orders")));
    expect(processing.parentSpanContext?.spanId).toBe(idOf(send));
    expect(linked(processing)).toEqual([idOf(send)]);
    expect(only("INSERT").parentSpanContext?.spanId).toBe(idOf(processing));
    expect(traceOf(only("INSERT"))).toBe(traceOf(only("POST /orders")));
  });

  it("has spans as the conventions for messaging want them", async () => {
    await client.producer().send({ topic, value: "paid" });
    await run(1, () => {});
    const { hostname, port } = new URL(server.url);
    const common = {
      "messaging.system": "millrace",
      "messaging.destination.name": topic,
      "messaging.destination.partition.id": "0",
      "messaging.millrace.offset": 0,
      "messaging.client.id": "shop",
      "server.address": hostname,
      "server.port": Number(port),
    };
    expect(only(`send ${topic}`)).toMatchObject({ kind: SpanKind.PRODUCER });
    expect(only(`send ${topic}`).attributes).toEqual({
      ...common,
      "messaging.operation.name": "send",
      "messaging.operation.type": "send",
    });
    expect(only(`process ${topic}`)).toMatchObject({ kind: SpanKind.CONSUMER });
    expect(only(`process ${topic}`).attributes).toEqual({
      ...common,
      "messaging.operation.name": "process",
      "messaging.operation.type": "process",
      "messaging.consumer.group.name": `${topic}-mailer`,
      "messaging.millrace.delivery_attempt": 1,
    });
  });

  it("has a span for each attempt, and its dead letter belongs to the same trace", async () => {
    const deadLetter = `${topic}-dead`;
    await client.producer().send({ topic, value: "paid" });
    const failure = Object.assign(new Error("no answer from the bank"), { code: "ETIMEDOUT" });
    const handler = (): Promise<never> => Promise.reject(failure);
    const consumer = client.consumer({ group: "payments", topics: topic, from: "earliest" });
    await within("start of the service", async () => {
      const stop = new AbortController();
      const done = consumer.run(handler, {
        retry: { attempts: 3, backoffMs: 1 },
        deadLetter,
        signal: stop.signal,
      });
      await expect.poll(() => spans(`send ${deadLetter}`).length, { timeout: 60_000 }).toBe(1);
      stop.abort();
      await done;
    });
    const sent = only(`send ${topic}`);
    const attempts = spans(`process ${topic}`);
    expect(attempts.map((span) => span.attributes["messaging.millrace.delivery_attempt"])).toEqual([
      1, 2, 3,
    ]);
    for (const attempt of attempts) {
      expect(attempt.status).toEqual({ code: SpanStatusCode.ERROR, message: failure.message });
      expect(attempt.attributes["error.type"]).toBe("ETIMEDOUT");
      expect(attempt.events[0]?.attributes?.["exception.message"]).toBe(failure.message);
      expect(traceOf(attempt)).toBe(traceOf(sent));
    }
    const buried = only(`send ${deadLetter}`);
    expect(traceOf(buried)).toBe(traceOf(sent));
    expect(linked(buried)).toEqual([idOf(sent)]);
  });

  it("has failed when its time is over, whether the handler returns or not", async () => {
    await client.producer().send({ topic, value: "paid" });
    const endless = (): Promise<never> => new Promise(() => {});
    const done = client
      .consumer({ topics: topic, from: "earliest" })
      .run(endless, { timeoutMs: 10, holdAfterTimeout: false });
    await expect(done).rejects.toMatchObject({ code: "REQUEST_TIMED_OUT" });
    expect(only(`process ${topic}`).attributes["error.type"]).toBe("REQUEST_TIMED_OUT");
  });
});

it("links a list of runBatches to the trace of each record, beyond the limit of one span", async () => {
  const producer = client.producer();
  await Promise.all(
    Array.from({ length: 300 }, () => producer.send({ topic, partition: 0, value: "x" })),
  );
  const consumer = client.consumer({ topics: topic, from: "earliest" });
  await consumer.runBatches(() => undefined, { maxRecords: 300, until: "end" });
  const list = only(`process ${topic}`);
  const children = spans(`links of process ${topic}`);
  expect(list.attributes["messaging.batch.message_count"]).toBe(300);
  expect(children.map(traceOf)).toEqual([traceOf(list), traceOf(list)]);
  expect([list, ...children].flatMap(linked).sort()).toEqual(
    spans(`send ${topic}`).map(idOf).sort(),
  );
});

it("gives a job's span its id, and its successor a new trace with a link", async () => {
  const name = `${topic}-jobs`;
  const queue = client.queue(defineQueue(name));
  await queue.add(1, { id: "first" });
  void queue.worker().run(async ({ data }) => {
    if (data === 1) {
      await tracing.newTrace(() => queue.add(2, { id: "second" }));
    }
  });
  await expect.poll(() => spans(`process ${name}`).length, { timeout: 20_000 }).toBe(2);
  const [first, second] = ["first", "second"].map((id) =>
    spans(`process ${name}`).find(({ attributes }) => attributes["messaging.message.id"] === id),
  );
  const sent = spans(`send ${name}`).find((span) => traceOf(span) === traceOf(second));
  expect(traceOf(second)).not.toBe(traceOf(first));
  expect(linked(sent)).toEqual([idOf(first)]);
});

it("gives a context to a record that has only baggage, which stays", async () => {
  await client.producer().send({ topic, value: "x", headers: [{ key: "baggage", value: "a=1" }] });
  const [record] = await client.consumer({ topics: topic, from: "earliest" }).poll();
  expect(record.headers.map(({ key }) => key)).toEqual(["baggage", "traceparent"]);
});

describe("records in loops", () => {
  it("get their span by process()", async () => {
    await client.producer().send({ topic, value: "paid" });
    const orders = client.topic(topic, { value: json<string>() });
    await orders.send({ value: "typed" });
    for await (const record of client.consumer({ topics: topic, from: "earliest" })) {
      const value = await tracing.process(record, () =>
        within("INSERT", async () => record.text()),
      );
      if (value === '"typed"') {
        break;
      }
    }
    for await (const record of orders.consumer({ from: { offset: 1 } })) {
      await tracing.process(record, () => expect(record.value).toBe("typed"));
      break;
    }
    const [first, second] = spans(`send ${topic}`).map(idOf);
    const processed = spans(`process ${topic}`);
    expect(processed.map((span) => span.parentSpanContext?.spanId)).toEqual([
      first,
      second,
      second,
    ]);
    expect(spans("INSERT").map((span) => span.parentSpanContext?.spanId)).toEqual(
      processed.slice(0, 2).map(idOf),
    );
  });

  it("have one span for a batch, with a link to each sender", async () => {
    const producer = client.producer({ lingerMs: 0 });
    await within("one", () =>
      producer.send([
        { topic, value: "a" },
        { topic, value: "b" },
      ]),
    );
    for await (const batch of client.consumer({ topics: topic, from: "earliest" }).batches()) {
      await tracing.process(batch, () => {});
      break;
    }
    const sent = only(`send ${topic}`);
    expect(sent.attributes["messaging.batch.message_count"]).toBe(2);
    const processed = only(`process ${topic}`);
    expect(processed.attributes["messaging.batch.message_count"]).toBe(2);
    expect(linked(processed)).toEqual([idOf(sent)]);
    expect(processed.parentSpanContext).toBeUndefined();
  });
});

describe("headers", () => {
  const decoder = new TextDecoder();

  /** Of the topic's only record. */
  async function readHeaders(): Promise<Record<string, string>> {
    for await (const { headers } of client.consumer({ topics: topic, from: "earliest" })) {
      return Object.fromEntries(
        headers.map(({ key, value }) => [key, decoder.decode(value ?? undefined)]),
      );
    }
    return {};
  }

  it("carry the context and the baggage, beside the sender's own", async () => {
    const baggage = propagation.createBaggage({ tenant: { value: "acme" } });
    await context.with(propagation.setBaggage(context.active(), baggage), () =>
      client.producer().send({ topic, value: "paid", headers: [{ key: "source", value: "shop" }] }),
    );
    let seen: string | undefined;
    await run(1, () => {
      seen = propagation.getActiveBaggage()?.getEntry("tenant")?.value;
    });
    expect(seen).toBe("acme");
    const sent = only(`send ${topic}`);
    expect(await readHeaders()).toEqual({
      source: "shop",
      traceparent: `00-${traceOf(sent)}-${idOf(sent)}-01`,
      baggage: "tenant=acme",
    });
  });

  it("that carry a context already stay as they are", async () => {
    const traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    await client
      .producer()
      .send({ topic, value: "paid", headers: [{ key: "traceparent", value: traceparent }] });
    await run(1, () => {});
    expect(linked(only(`send ${topic}`))).toEqual(["b7ad6b7169203331"]);
    expect(traceOf(only(`process ${topic}`))).toBe("0af7651916cd43dd8448eb211c80319c");
    expect(await readHeaders()).toEqual({ traceparent });
  });
});

describe("what a traced producer refuses", () => {
  it.each([
    ["no record", () => null],
    ["no topic", () => ({ value: "a" })],
    ["a symbol as its topic", () => ({ topic: Symbol("a"), value: "a" })],
    ["no list of headers", () => ({ topic: "a", value: "a", headers: null })],
    ["a header that is none", () => ({ topic: "a", value: "a", headers: [null] })],
    ["a header without a key", () => ({ topic: "a", value: "a", headers: [{ value: "b" }] })],
    [
      "a topic that cannot be read",
      () => ({
        get topic(): string {
          throw new Error("unreadable");
        },
      }),
    ],
  ])("is refused in the same words as without tracing: %s", async (_, create) => {
    const record = create();
    const plain = new Millrace({ bootstrap: server.url, logger: silentLogger });
    const [traced, untraced] = await Promise.all(
      [client, plain].map((each) =>
        each
          .producer()
          .send(record as never)
          .then(
            () => "sent",
            (error: unknown) => (isMillraceError(error) ? error.message : error),
          ),
      ),
    );
    expect(traced).toBe(untraced);
    await plain.close();
  });

  it("is told in its span, when it could have been sent", async () => {
    await expect(client.producer().send({ topic: "nowhere", value: "a" })).rejects.toMatchObject({
      code: "UNKNOWN_TOPIC_OR_PARTITION",
    });
    const { attributes, status } = only("send nowhere");
    expect(attributes["error.type"]).toBe("UNKNOWN_TOPIC_OR_PARTITION");
    expect(status.code).toBe(SpanStatusCode.ERROR);
  });
});

it("keeps a traced record's id, delay and expiry", async () => {
  const producer = client.producer();
  const record = { topic, value: "a", recordId: "a", ttlMs: 3_600_000 };
  await producer.send(record);
  expect((await producer.send(record)).duplicate).toBe(true);
  for (const time of [{ delayMs: 3_600_000 }, { deliverAt: Date.now() + 3_600_000 }]) {
    expect((await producer.send({ topic, value: "b", ...time })).offset).toBe(-1);
  }
  const expiries = [];
  const consumer = client.consumer({ topics: topic, from: "earliest" });
  for await (const each of consumer.records({ until: "end" })) {
    expiries.push(each.header("__expires.at"));
  }
  expect(expiries).toEqual([expect.any(String)]);
});

describe("tracing changes nothing but the headers", () => {
  it("so a misspelt field is refused", async () => {
    const record = { topic, value: "later", delay: 3_600_000 };
    const refusal = { code: "INVALID_ARGUMENT", reason: expect.stringContaining("delayMs") };
    await expect(client.producer().send(record)).rejects.toMatchObject(refusal);
    await expect(client.producer().send([record])).rejects.toMatchObject(refusal);
    await client.transaction(({ send }) => expect(() => send(record)).toThrow("delayMs"));
  });

  it("and one trace passes a transaction and a transactional run", async () => {
    const output = `${topic}-output`;
    await client.admin().createTopic(output);
    await within("checkout", () => client.transaction(({ send }) => send({ topic, value: "a" })));
    void client
      .consumer({ topics: topic, group: topic, from: "earliest" })
      .run((_, { send }) => send({ topic: output, value: "b" }), { transactional: true });
    void client.consumer({ topics: output, from: "earliest" }).run(() => {});
    await expect.poll(() => spans(`process ${output}`)).toHaveLength(1);
    expect(traceOf(only(`process ${output}`))).toBe(traceOf(only("checkout")));
    expect(linked(only(`process ${output}`))).toEqual([idOf(only(`send ${output}`))]);
  });
});
