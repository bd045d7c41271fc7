import { EventEmitter, once } from "node:events";
import { createServer } from "node:net";
import { setTimeout } from "node:timers/promises";
import {
  clientToken,
  GroupHandler,
  healthToken,
  MillraceHealth,
  MillraceModule,
  OnWorker,
  QueueHandler,
  UseClient,
} from "@millrace/nestjs";
import { MillraceClientProxy, MillraceTransport } from "@millrace/nestjs/transport";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { Controller, type INestApplicationContext, Logger, Module, Scope } from "@nestjs/common";
import {
  AbstractHttpAdapter,
  LazyModuleLoader,
  NestApplicationContext,
  NestFactory,
  REQUEST,
} from "@nestjs/core";
import {
  Client,
  ClientKafka,
  Ctx,
  EventPattern,
  KafkaRetriableException,
  MessagePattern,
  Payload,
  RpcException,
  Transport,
} from "@nestjs/microservices";
import { defineQueue, json, Millrace } from "millrace";
import { lastValueFrom } from "rxjs";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";

const quiet = { logger: false, abortOnError: false };
const billing = { group: "billing", topics: "orders", from: "earliest" };
let broker: TestBroker;
let app: INestApplicationContext;

beforeEach(async () => {
  vi.stubEnv("KAFKAJS_NO_PARTITIONER_WARNING", "1");
  broker = await createTestBroker({ topics: ["orders"] });
});

afterEach(async () => {
  await app?.close();
  app = undefined;
  await broker.close();
});

/** Returns a class whose decorated method `handle` calls `work`. */
function classWith(decorators, work: (...args) => unknown = () => {}) {
  class Service {
    handle(...args) {
      return work.apply(this, args);
    }
  }
  Payload()(Service.prototype, "handle", 0);
  Ctx()(Service.prototype, "handle", 1);
  Reflect.decorate(
    decorators,
    Service.prototype,
    "handle",
    Object.getOwnPropertyDescriptor(Service.prototype, "handle"),
  );
  return Service;
}

const moduleWith = (metadata) => Reflect.decorate([Module(metadata)], class {});
const send = (value) => broker.client().producer().send({ topic: "orders", value });

describe("MillraceModule", () => {
  async function start(providers, root = MillraceModule.forRoot({ bootstrap: broker.url })) {
    app = await NestFactory.createApplicationContext(
      moduleWith({ imports: [root], providers }),
      quiet,
    );
  }
  const health = async () => (await app.get(MillraceHealth).check()).millrace;

  it("injects the client, and runs group and queue handlers", async () => {
    const seen = [];
    const both = [GroupHandler(billing), QueueHandler({ group: "mailers", topics: "orders" })];
    const config = moduleWith({
      providers: [{ provide: "url", useValue: broker.url }],
      exports: ["url"],
    });
    await start(
      [classWith(both, (record) => seen.push(record.text()))],
      MillraceModule.forRootAsync({
        imports: [config],
        inject: ["url"],
        useFactory: (bootstrap) => ({ bootstrap }),
      }),
    );
    await app.get(Millrace).producer().send({ topic: "orders", value: "tea" });
    await expect.poll(() => seen).toEqual(["tea", "tea"]);
    await expect.poll(health).toEqual({ status: "up", problems: [] });
  });

  it("works on a defined queue, which it creates", async () => {
    const seen = [];
    const emails = defineQueue("emails");
    await start([classWith([QueueHandler(emails)], ({ data }) => seen.push(data))]);
    await app.get(Millrace).queue(emails).add({ to: "a" });
    await expect.poll(() => seen).toEqual([{ to: "a" }]);
    expect(await health()).toEqual({ status: "up", problems: [] });
  });

  it("runs a unique job once for each delay that the test broker skips", async () => {
    const seen = [];
    const pages = defineQueue("pages");
    await start([classWith([QueueHandler(pages)], ({ data }) => seen.push(data))]);
    const queue = app.get(Millrace).queue(pages);
    for (const data of [1, 3]) {
      await queue.add(data, { id: "page", unique: true, delayMs: "5m" });
      await queue.add(data + 1, { id: "page", unique: true });
      await broker.advance("5m");
      await broker.drain(pages);
    }
    expect(seen).toEqual([1, 3]);
    expect(await broker.jobs(pages)).toEqual([1, 3]);
  });

  it("starts the jobs of a prioritized queue by their priorities", async () => {
    const seen = [];
    const emails = defineQueue("emails", { prioritized: true });
    const queue = broker.client().queue(emails);
    await Promise.all([9, undefined, 3].map((priority) => queue.add("mail", { priority })));
    await start([classWith([QueueHandler(emails)], ({ priority }) => seen.push(priority))]);
    await expect.poll(() => seen).toEqual([0, 3, 9]);
  });

  it("stores what the method of a queue with results returns", async () => {
    const doubles = defineQueue("doubles", { result: json() });
    await start([classWith([QueueHandler(doubles)], ({ data }) => 2 * data)]);
    const queue = app.get(Millrace).queue(doubles);
    expect(await queue.result((await queue.add(21)).jobId)).toBe(42);
  });

  it("lets a method take steps, and wait for a notification", async () => {
    const orders = defineQueue("approvals", { steps: true, result: json() });
    const charge = vi.fn(() => "receipt");
    const handle = async (job) => [await job.step("charge", charge), await job.waitFor("go")];
    await start([classWith([QueueHandler(orders)], handle)]);
    const queue = app.get(Millrace).queue(orders);
    const { jobId } = await queue.add({});
    await broker.drain(orders);
    await queue.notify(jobId, "go", true);
    expect(await queue.result(jobId)).toEqual(["receipt", true]);
    expect(charge).toHaveBeenCalledOnce();
  });

  it("hands a queue's worker to @OnWorker before its first job", async () => {
    const doubles = defineQueue("doubles");
    const queue = broker.client().queue(doubles);
    await queue.add(21, { id: "a" });
    const workers = [];
    const completed = [];
    const warn = vi.spyOn(Logger.prototype, "warn");
    await start([
      classWith([QueueHandler(doubles)], ({ data }) => 2 * data),
      classWith([OnWorker(doubles), OnWorker(defineQueue("other"))], (worker) => {
        workers.push(worker);
        worker.onCompleted((event) => completed.push(event));
        worker.pause();
      }),
    ]);
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("no @QueueHandler of other"));
    warn.mockRestore();
    expect(await health()).toEqual({ status: "up", problems: [] });
    expect(await queue.counts({ states: ["waiting"] })).toEqual({ waiting: 1 });
    expect(workers).toHaveLength(1);
    workers[0].resume();
    await expect.poll(() => completed).toEqual([{ jobId: "a", data: 21, result: 42 }]);
    expect(() => OnWorker("doubles")).toThrow("defineQueue");
  });

  const replacing = (target, name) => void Reflect.set(target, name, () => {});
  it.each([
    ["is in no module", () => [], []],
    [
      "a scoped factory makes",
      (Handler) => [{ provide: "shop", scope: Scope.REQUEST, useFactory: () => new Handler() }],
      [],
    ],
    [
      "a subclass overrides",
      (Handler) => [
        class extends Handler {
          handle() {}
        },
      ],
      [],
    ],
    ["another decorator replaces", (Handler) => [Handler], [replacing]],
  ])("warns of a handler that %s", async (_, providersOf, above) => {
    await start([]);
    await app.close();
    using warn = vi.spyOn(Logger.prototype, "warn");
    await start(providersOf(classWith([...above, GroupHandler(billing)])));
    expect(warn.mock.calls).toEqual([[expect.stringContaining("Service.handle does not run")]]);
  });

  it("warns of a handler in a module that is loaded lazily", async () => {
    await start([]);
    using warn = vi.spyOn(Logger.prototype, "warn");
    const providers = [classWith([GroupHandler(billing)])];
    await app.get(LazyModuleLoader).load(() => moduleWith({ providers }));
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("lazily"));
  });

  it("logs a wrong option of the run at the start, and is down", async () => {
    using error = vi.spyOn(Logger.prototype, "error");
    await start([classWith([GroupHandler(billing, { concurrency: -1 })])]);
    expect(await health()).toMatchObject({ status: "down" });
    expect(error.mock.calls[0][0]).toContain("concurrency");
  });

  it("runs a handler whose module imports a client of the application's own", async () => {
    const seen = [];
    const own = moduleWith({
      providers: [{ provide: Millrace, useValue: broker.client() }],
      exports: [Millrace],
    });
    const providers = [classWith([GroupHandler(billing)], (record) => seen.push(record.text()))];
    const imports = [
      MillraceModule.forRoot({ bootstrap: broker.url }),
      moduleWith({ imports: [own], providers }),
    ];
    app = await NestFactory.createApplicationContext(moduleWith({ imports }), quiet);
    await send("tea");
    await expect.poll(() => seen).toEqual(["tea"]);
  });

  describe("a start-up hook that waits", () => {
    /** Starts a handler's class and a provider that injects it, whose hook has run out of time. */
    async function startWaiting(work, startHandlers, name = "onApplicationBootstrap") {
      const Handler = classWith([GroupHandler(billing)], work);
      const events = new EventEmitter();
      const begun = once(events, "begin");
      const wait = async () => {
        events.emit("begin");
        await once(events, "end");
      };
      const hook = {
        provide: "a",
        inject: [Handler],
        useFactory: () => ({ [name]: wait }),
      };
      await send("tea");
      using timers = vi.spyOn(globalThis, "setTimeout");
      const root = MillraceModule.forRoot({ bootstrap: broker.url, startHandlers });
      const started = start([Handler, hook], root);
      await begun;
      // The hook's timer is set just before the hook begins.
      if (startHandlers !== "beforeHooks") {
        timers.mock.calls.findLast(([, ms]) => ms === 10_000)[0]();
      }
      return () => {
        events.emit("end");
        return started;
      };
    }

    it("gets its handler's records with beforeHooks", async () => {
      const work = vi.fn();
      const endHook = await startWaiting(work, "beforeHooks");
      await expect.poll(() => work).toHaveBeenCalledOnce();
      await endHook();
      expect(await health()).toMatchObject({ status: "up" });
    });

    it.each([
      ["onApplicationBootstrap", undefined, 1],
      ["onModuleInit", undefined, 1],
      ["onApplicationBootstrap", "afterHooks", 0],
    ])("holds all handlers back in %s with %s", async (name, when, warnings) => {
      using consumer = vi.spyOn(Millrace.prototype, "consumer");
      using warn = vi.spyOn(Logger.prototype, "warn");
      const endHook = await startWaiting(() => {}, when, name);
      expect(warn.mock.calls.flat().filter((text) => text.includes("startHandlers"))).toEqual(
        Array(warnings).fill(expect.stringContaining(name)),
      );
      expect(consumer).not.toHaveBeenCalled();
      await endHook();
      expect(consumer).toHaveBeenCalledOnce();
    });
  });

  it("finishes a running handler before any provider is destroyed", async () => {
    const events = [];
    const handler = classWith([GroupHandler(billing)], async () => {
      events.push("started");
      await vi.waitUntil(() => events.includes("closing"), { timeout: 60_000 });
      events.push("finished");
    });
    await start([
      handler,
      { provide: "database", useValue: { onModuleDestroy: () => events.push("destroyed") } },
    ]);
    await send("tea");
    await expect.poll(() => events).toEqual(["started"]);
    events.push("closing");
    await app.close();
    expect(events).toEqual(["started", "closing", "finished", "destroyed"]);
    expect(app.get(Millrace).isClosed).toBe(true);
  });

  it("is down when a handler has stopped", async () => {
    await start([classWith([GroupHandler(billing)], () => Promise.reject(new Error("no card")))]);
    await send("tea");
    const problems = [expect.stringMatching(/^Service.handle has stopped: .*no card/)];
    await expect.poll(health).toEqual({ status: "down", problems });
  });

  it("is down when the broker is gone", async () => {
    await start([]);
    await expect.poll(health).toMatchObject({ status: "up" });
    await broker.kill();
    expect(await app.get(MillraceHealth).check("log", { timeoutMs: 100 })).toMatchObject({
      log: { status: "down" },
    });
  });

  it("refuses an address without an object, and a handler without its client", async () => {
    await expect(start([], MillraceModule.forRoot(broker.url))).rejects.toThrow("bootstrap");
    const handler = classWith([GroupHandler(billing), UseClient("eu")]);
    await expect(start([handler])).rejects.toThrow('forClient("eu"');
  });

  it("warns of a handler in an application without the module", async () => {
    const warn = vi.spyOn(Logger.prototype, "warn");
    await start([classWith([GroupHandler(billing)])], moduleWith({}));
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("import MillraceModule.forRoot"));
    warn.mockRestore();
  });

  it("starts handlers after the last start-up hook, and never after a failed one", async () => {
    const consumer = vi.spyOn(Millrace.prototype, "consumer");
    const handler = classWith([GroupHandler(billing)]);
    const hook = (onApplicationBootstrap) => ({
      provide: "a",
      useValue: { onApplicationBootstrap },
    });
    await expect(
      start([handler, hook(() => Promise.reject(new Error("no data")))]),
    ).rejects.toThrow("no data");
    expect(consumer).not.toHaveBeenCalled();
    await start([handler, hook(() => expect(consumer).not.toHaveBeenCalled())]);
    expect(consumer).toHaveBeenCalledOnce();
    consumer.mockRestore();
  });

  it.each([
    ["a class", (type) => ({ provide: "a", useClass: type, scope: Scope.REQUEST })],
    ["a transient class", (type) => ({ provide: "a", useClass: type, scope: Scope.TRANSIENT })],
    ["a factory", (type) => ({ provide: type, inject: [REQUEST], useFactory: () => new type() })],
  ])("makes a scoped handler from %s for each record", async (_name, providerOf) => {
    const instances = new Set();
    const type = classWith([GroupHandler(billing)], function () {
      instances.add(this);
    });
    await start([providerOf(type)]);
    await Promise.all([send("tea"), send("cake")]);
    await expect.poll(() => instances.size).toBe(2);
  });

  it("injects the record as the request", async () => {
    const seen = [];
    const type = classWith([GroupHandler(billing)], function () {
      seen.push(this.request.text());
    });
    const useFactory = (request) => Object.assign(new type(), { request });
    await start([{ provide: type, inject: [REQUEST], useFactory }]);
    await send("tea");
    await expect.poll(() => seen).toEqual(["tea"]);
  });

  it("binds a handler to the client of its name, or else of its module", async () => {
    await using other = await createTestBroker({ topics: ["orders"] });
    const seen = [];
    const handler = (group, ...more) =>
      classWith([GroupHandler({ ...billing, group }), ...more], (record) =>
        seen.push(`${group} got ${record.text()}`),
      );
    const feature = (name, { url }) =>
      moduleWith({
        imports: [MillraceModule.forRoot({ bootstrap: url })],
        providers: [handler(name)],
      });
    const imports = [
      feature("a", broker),
      feature("b", other),
      MillraceModule.forClient("eu", { bootstrap: other.url }),
    ];
    await start([handler("c", UseClient("eu"))], moduleWith({ imports }));
    await send("tea");
    await app.get(clientToken("eu")).producer().send({ topic: "orders", value: "cake" });
    await expect.poll(() => seen.toSorted()).toEqual(["a got tea", "b got cake", "c got cake"]);
    expect(await app.get(healthToken("eu")).check()).toMatchObject({ millrace: { status: "up" } });
    await app.close();
  });
});

describe("MillraceTransport", () => {
  let strategy: MillraceTransport;

  async function listen(controller, run, providers = [], tags = undefined) {
    strategy = new MillraceTransport({
      client: { bootstrap: broker.url },
      consumer: { group: "billing" },
      run,
      tags,
    });
    const controllers = [Reflect.decorate([Controller()], controller)];
    app = await NestFactory.createMicroservice(moduleWith({ controllers, providers }), {
      ...quiet,
      strategy,
    });
    await app.listen();
  }

  it("writes and reads the records of NestJS' Kafka transport", async () => {
    const events = [
      { id: 1 },
      [1],
      "{text",
      7,
      { key: "a", value: { id: 2 }, headers: { b: "c" } },
      { key: "a" },
    ];
    const seen = [];
    await listen(
      classWith([EventPattern("orders")], (payload, context) => {
        seen.push([payload, context.getRecord().keyText(), context.getRecord().header("b")]);
      }),
    );
    for (const client of [
      new ClientKafka({ client: { brokers: [broker.kafka] }, producerOnlyMode: true }),
      new MillraceClientProxy({ bootstrap: broker.url }),
    ]) {
      for (const event of events) {
        await lastValueFrom(client.emit("orders", event));
      }
      await client.close();
    }
    const plain = [{ id: 1 }, [1], "{text", "7"].map((payload) => [payload, null, null]);
    const expected = [...plain, [{ id: 2 }, "a", "c"], [null, "a", null]];
    await expect.poll(() => seen).toEqual([...expected, ...expected]);
  });

  it("keeps the digits of a large id", async () => {
    const seen = [];
    await listen(classWith([EventPattern("orders")], (event) => seen.push(event)));
    const client = new MillraceClientProxy({ bootstrap: broker.url });
    client.emit("orders", { id: 9_007_199_254_740_993n });
    await client.close();
    await expect.poll(() => seen).toEqual([{ id: 9_007_199_254_740_993n }]);
  });

  it("sends an event that was emitted just before the close", async () => {
    const client = new MillraceClientProxy({ bootstrap: broker.url });
    client.emit("orders", "tea");
    await client.close();
    expect(await broker.records("orders")).toHaveLength(1);
  });

  it("retries a failed event, and keeps it as a dead letter", async () => {
    await broker.createTopic("dead");
    const failing = classWith([EventPattern("orders")], () =>
      Promise.reject(new RpcException("no card")),
    );
    await listen(failing, { retry: { attempts: 2, backoffMs: 1 }, deadLetter: "dead" });
    await send("tea");
    const client = broker.client();
    await expect
      .poll(async () => (await client.deadLetters("dead")).open)
      .toMatchObject([{ attempts: 2, cause: expect.stringContaining("no card") }]);
  });

  it("finishes a running handler before a signal destroys any provider", async () => {
    const events = [];
    const handler = classWith([EventPattern("orders")], async () => {
      events.push("started");
      await vi.waitUntil(() => events.includes("closing"), { timeout: 60_000 });
      events.push("finished");
    });
    const useValue = { onModuleDestroy: () => events.push("destroyed") };
    await listen(handler, undefined, [{ provide: "database", useValue }]);
    await send("tea");
    await expect.poll(() => events).toEqual(["started"]);
    events.push("closing");
    // A signal takes this path, on which the strategy closes after the hooks.
    await NestApplicationContext.prototype.close.call(app);
    expect(events).toEqual(["started", "closing", "finished", "destroyed"]);
  });

  it("retries without a limit by default, and is down meanwhile", async () => {
    let isFailing = true;
    await listen(
      classWith([EventPattern("orders")], () => isFailing && Promise.reject(new Error("no card"))),
    );
    await send("tea");
    const health = async () => (await strategy.health.check()).millrace;
    await expect
      .poll(health)
      .toEqual({ status: "down", problems: [expect.stringContaining("no card")] });
    isFailing = false;
    await expect.poll(health).toEqual({ status: "up", problems: [] });
  });

  it("shows a handler's own error to isRetriable, and retries a KafkaRetriableException", async () => {
    const errors = [new KafkaRetriableException("busy"), new RangeError("no such card")];
    const isRetriable = vi.fn(() => false);
    const failing = classWith([EventPattern("orders")], () => Promise.reject(errors.shift()));
    await broker.createTopic("dead");
    await listen(failing, {
      retry: { attempts: 9, backoffMs: 1, isRetriable },
      deadLetter: "dead",
    });
    await send("tea");
    const client = broker.client();
    await expect
      .poll(async () => (await client.deadLetters("dead")).open)
      .toMatchObject([{ attempts: 2, cause: expect.stringContaining("no such card") }]);
    expect(isRetriable).toHaveBeenCalledWith(expect.any(RangeError));
  });

  it("serves a regular expression within the hooks, and leaves other transports' handlers", async () => {
    const seen = [];
    class Orders extends classWith([EventPattern(/^ord/, Transport.KAFKA)], (_payload, context) =>
      seen.push(context.getMessage().value),
    ) {
      sum() {}
    }
    const sum = Object.getOwnPropertyDescriptor(Orders.prototype, "sum");
    MessagePattern("sum", Transport.TCP)(Orders.prototype, "sum", sum);
    await listen(Orders);
    strategy.setOnProcessingStartHook((_id, _context, done) => {
      seen.push("start");
      void done();
    });
    strategy.setOnProcessingEndHook(() => seen.push("end"));
    await send("tea");
    await expect.poll(() => seen).toEqual(["start", "tea", "end"]);
  });

  const tag = Symbol("events");
  it.each([
    ["a symbol of no server", tag, undefined, false],
    ["a listed symbol", tag, [tag], true],
    ["a listed tag", Transport.TCP, [Transport.TCP], true],
    ["a symbol that is not listed", tag, [], false],
    ["another transport's tag", Transport.TCP, undefined, false],
  ])("decides about a handler with %s", async (_, own, tags, isServed) => {
    using warn = vi.spyOn(Logger.prototype, "warn");
    const seen = [];
    class Orders extends classWith([EventPattern("orders", own)], () => seen.push("tagged")) {
      plain() {
        seen.push("plain");
      }
    }
    const plain = Object.getOwnPropertyDescriptor(Orders.prototype, "plain");
    EventPattern("orders")(Orders.prototype, "plain", plain);
    await listen(Orders, undefined, [], tags);
    await send("tea");
    await expect.poll(() => seen.toSorted()).toEqual(isServed ? ["plain", "tagged"] : ["plain"]);
    const warnings = warn.mock.calls.filter(([text]) => text.includes("Orders.handle"));
    expect(warnings).toHaveLength(tags === undefined ? 1 : 0);
  });

  it("takes a symbol of no server if it would otherwise serve nothing", async () => {
    const work = vi.fn();
    await listen(classWith([EventPattern("orders", tag)], work));
    await send("tea");
    await expect.poll(() => work).toHaveBeenCalledOnce();
  });

  it("refuses an @EventPattern outside a controller", async () => {
    const started = listen(class {}, undefined, [classWith([EventPattern("orders")])]);
    await expect(started).rejects.toThrow(/Service.handle cannot run/);
  });

  it("warns of having nothing to read", async () => {
    using warn = vi.spyOn(Logger.prototype, "warn");
    await listen(class {});
    expect(warn).toHaveBeenCalledWith(expect.stringContaining("reads nothing"));
  });

  it("sends a batch through a serializer, also just before the close", async () => {
    const serialize = async (event, { pattern }) => {
      await setTimeout(5);
      return { value: `${pattern}:${event}` };
    };
    const client = new MillraceClientProxy({ bootstrap: broker.url, serializer: { serialize } });
    client.emitBatch("orders", { messages: ["a", "b"] });
    await client.close();
    const records = await broker.records("orders");
    expect(records.map((record) => record.text())).toEqual(["orders:a", "orders:b"]);
  });

  it("refuses a wildcard, whose records would find no handler", async () => {
    await expect(listen(classWith([EventPattern("ord*")]))).rejects.toThrow("@GroupHandler");
  });

  it("refuses a missing group and a misplaced option", () => {
    expect(() => GroupHandler({ topics: "orders" })).toThrow("needs a group");
    expect(() => new MillraceTransport({ consumer: {} })).toThrow("needs a group");
    expect(() => new MillraceTransport({ consumer: billing, deadLetter: "dead" })).toThrow(
      "deadLetter: unknown option",
    );
  });

  it("refuses a handler that replies", async () => {
    await expect(listen(classWith([MessagePattern("orders")]))).rejects.toThrow("@EventPattern");
  });
});

describe("the start and the end of an application", () => {
  /** An HTTP server without routes. */
  class Adapter extends AbstractHttpAdapter {
    initHttpServer = () => this.setHttpServer(createServer());
    listen = (port, host, callback) => this.httpServer.listen(port, host, callback);
    close = () => void this.httpServer.close();
    getType = () => "none";
    getRequestMethod = () => "GET";
    createMiddlewareFactory = () => () => {};
    setErrorHandler = () => {};
    setNotFoundHandler = () => {};
  }
  let seen: string[];
  beforeEach(() => {
    seen = [];
  });
  afterEach(() => {
    vi.useRealTimers();
    vi.restoreAllMocks();
  });

  const transport = () => ({
    strategy: new MillraceTransport({
      client: { bootstrap: broker.url },
      consumer: { group: "events", from: "earliest" },
    }),
  });
  const root = (topic, providers = []) =>
    moduleWith({
      imports: [MillraceModule.forRoot({ bootstrap: broker.url })],
      providers: [classWith([GroupHandler(billing)], () => seen.push("decorator")), ...providers],
      controllers: [
        Reflect.decorate(
          [Controller()],
          classWith([EventPattern(topic)], () => seen.push("transport")),
        ),
      ],
    });
  async function hybrid(topic) {
    app = await NestFactory.create(root(topic), new Adapter(), { ...quiet, bodyParser: false });
    app.connectMicroservice(transport());
  }
  async function spyOnRuns() {
    const consumer = broker.client().consumer({ topics: "orders" });
    await consumer.close();
    return vi.spyOn(Object.getPrototypeOf(consumer), "run");
  }

  it("starts no handler while its port is taken, and all at the next try", async () => {
    await send("tea");
    const run = await spyOnRuns();
    await hybrid("orders");
    await app.startAllMicroservices();
    const taken = Number(new URL(broker.url).port);
    await expect(app.listen(taken, "127.0.0.1")).rejects.toMatchObject({ code: "EADDRINUSE" });
    expect(run).not.toHaveBeenCalled();
    await app.listen(0, "127.0.0.1");
    await expect.poll(() => seen.toSorted()).toEqual(["decorator", "transport"]);
  });

  it("starts no decorated handler when the transport fails to listen", async () => {
    const run = await spyOnRuns();
    app = await NestFactory.createMicroservice(root("missing"), { ...quiet, ...transport() });
    await expect(app.listen()).rejects.toMatchObject({ code: "UNKNOWN_TOPIC_OR_PARTITION" });
    expect(run).not.toHaveBeenCalled();
  });

  it("counts the wait for init() from the end of a slow startAllMicroservices()", async () => {
    await send("tea");
    const run = await spyOnRuns();
    await hybrid("orders");
    broker.freeze();
    vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"], shouldAdvanceTime: true });
    const started = app.startAllMicroservices();
    await vi.advanceTimersByTimeAsync(6_000);
    broker.heal();
    await started;
    expect(run).not.toHaveBeenCalled();
    await vi.advanceTimersByTimeAsync(6_000);
    await expect.poll(() => seen).toEqual(["transport"]);
  });

  it("finishes a running handler before the client of @Client() closes", async () => {
    const sender = classWith([GroupHandler({ ...billing, group: "sender" })], async function () {
      seen.push("started");
      await vi.waitUntil(() => seen.includes("closing"), { timeout: 60_000 });
      await setTimeout(100);
      await lastValueFrom(this.events.emit("receipts", "tea"));
    });
    const options = { bootstrap: broker.url };
    Client({ customClass: MillraceClientProxy, options })(sender.prototype, "events");
    await broker.createTopic("receipts");
    app = await NestFactory.createMicroservice(root("orders", [sender]), {
      ...quiet,
      ...transport(),
    });
    await app.listen();
    await send("tea");
    await expect.poll(() => seen).toContain("started");
    seen.push("closing");
    await app.close();
    expect(await broker.records("receipts")).toHaveLength(1);
  });
});

it("the transport refuses topics of its consumer", () => {
  const options = { client: { bootstrap: broker.url }, consumer: billing };
  expect(() => new MillraceTransport(options)).toThrow(/consumer.topics/);
});
