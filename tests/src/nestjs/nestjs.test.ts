import { GroupHandler, MillraceHealth, MillraceModule, QueueHandler } from "@millrace/nestjs";
import { MillraceClientProxy, MillraceTransport } from "@millrace/nestjs/transport";
import { createTestBroker, type TestBroker } from "@millrace/testing";
import { Controller, type INestApplicationContext, Module, Scope } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import {
  ClientKafka,
  Ctx,
  EventPattern,
  MessagePattern,
  Payload,
  RpcException,
} from "@nestjs/microservices";
import { Millrace } from "millrace";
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
      return work(...args);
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

  it("refuses a handler with a request's scope, and an address without an object", async () => {
    const scoped = {
      provide: "a",
      useClass: classWith([GroupHandler(billing)]),
      scope: Scope.REQUEST,
    };
    await expect(start([scoped])).rejects.toThrow("Service.handle cannot handle records");
    await expect(start([], MillraceModule.forRoot(broker.url))).rejects.toThrow("bootstrap");
  });
});

describe("MillraceTransport", () => {
  async function listen(controller, run) {
    const strategy = new MillraceTransport({
      client: { bootstrap: broker.url },
      consumer: { group: "billing" },
      run,
    });
    const controllers = [Reflect.decorate([Controller()], controller)];
    app = await NestFactory.createMicroservice(moduleWith({ controllers }), { ...quiet, strategy });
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
