// Every way in which the SDK runs users' code, behind one signature. Each reads the topic "orders",
// whose values are numbers. The contract tests and the benchmark of the event loop share this list.

import { GroupHandler, MillraceModule, QueueHandler } from "@millrace/nestjs";
import { type MillraceContext, MillraceTransport } from "@millrace/nestjs/transport";
import { Streams } from "@millrace/streams";
import { Controller, Module, type ModuleMetadata, type Type } from "@nestjs/common";
import { NestFactory } from "@nestjs/core";
import { Ctx, EventPattern, Payload } from "@nestjs/microservices";
import {
  type Duration,
  defineQueue,
  json,
  Millrace,
  type MillraceOptions,
  type RecordContext,
  type RunOptions,
  type Tracing,
} from "millrace";

export type Handle = (value: number, context?: RecordContext) => unknown;

type Limits = Pick<RunOptions, "concurrency" | "holdAfterTimeout" | "timeoutMs">;

export interface StartOptions extends Limits {
  /** The timeout of the shutdown. */
  readonly closeMs?: Duration;
  readonly loopTimeoutMs?: Duration;
}

export interface Started {
  /** NestJS keeps its client and its consumers to itself. */
  readonly client?: Millrace;
  readonly reader?: object;
  /** Shuts the application down. */
  close(): Promise<void>;
}

export type EntryPoint = (
  app: { readonly options: MillraceOptions },
  handle: Handle,
  options?: StartOptions,
) => Started | Promise<Started>;
type EntryPoints = Readonly<Record<string, EntryPoint>>;

/** A plain or typed record, a job, or a table's change. */
type Item = { readonly value: unknown; json?(): unknown };
type Handler = (item: Item, context: RecordContext) => unknown;

const member = { group: "billing", from: "earliest" } as const;
const group = { ...member, topics: "orders" };
const queue = { ...group, mode: "queue" } as const;
const retry = { attempts: 3, backoffMs: 10 };
const inGroup = { retry, orderBy: "key" } as const;
const quiet = { logger: false, abortOnError: false } as const;

const numberOf = (item: Item): number =>
  Number(typeof item.value === "number" ? item.value : item.json?.());
const onItem =
  (handle: Handle): Handler =>
  (item, context) =>
    handle(numberOf(item), context);

/** @param read begins to read, and returns the reader */
const withClient =
  (read: (client: Millrace, handle: Handle, limits: Limits) => object): EntryPoint =>
  (app, handle, { closeMs, loopTimeoutMs, ...limits } = {}) => {
    const client = new Millrace(app.options);
    const reader = read(client, handle, limits);
    return {
      client,
      reader,
      close: () => client.close({ timeoutMs: closeMs, ...(loopTimeoutMs && { loopTimeoutMs }) }),
    };
  };

const running = (
  open: (client: Millrace) => { run(handler: Handler, options: RunOptions): Promise<void> },
  fixed: RunOptions = {},
): EntryPoint =>
  withClient((client, handle, limits) => {
    const reader = open(client);
    void reader.run(onItem(handle), { ...fixed, ...limits });
    return reader;
  });

const looping = (open: (client: Millrace) => AsyncIterable<Item | Iterable<Item>>): EntryPoint =>
  withClient((client, handle) => {
    const reader = open(client);
    const loop = async (): Promise<void> => {
      for await (const next of reader) {
        for (const item of Symbol.iterator in next ? next : [next]) {
          await handle(numberOf(item));
        }
      }
    };
    void loop();
    return reader;
  });

function classWith<First, Second>(
  decorator: MethodDecorator,
  work: (first: First, second: Second) => unknown,
): Type {
  class Service {
    handle(first: First, second: Second): unknown {
      return work(first, second);
    }
  }
  const { prototype } = Service;
  Payload()(prototype, "handle", 0);
  Ctx()(prototype, "handle", 1);
  decorator(prototype, "handle", Object.getOwnPropertyDescriptor(prototype, "handle") ?? {});
  Controller()(Service);
  return Service;
}

function moduleWith(metadata: ModuleMetadata): Type {
  class Root {}
  Module(metadata)(Root);
  return Root;
}

const decorated =
  (decoratorOf: (limits: Limits) => MethodDecorator): EntryPoint =>
  async (app, handle, { closeMs, ...limits } = {}) => {
    const imports = [
      MillraceModule.forRoot({ ...app.options, ...(closeMs && { closeTimeoutMs: closeMs }) }),
    ];
    const providers = [classWith(decoratorOf(limits), onItem(handle))];
    const nest = await NestFactory.createApplicationContext(
      moduleWith({ imports, providers }),
      quiet,
    );
    return { close: () => nest.close() };
  };

const transported: EntryPoint = async (app, handle, { closeMs, ...limits } = {}) => {
  const strategy = new MillraceTransport({
    client: app.options,
    consumer: member,
    run: { ...inGroup, ...limits },
    ...(closeMs && { closeTimeoutMs: closeMs }),
  });
  const work = (value: unknown, context: MillraceContext): unknown =>
    handle(Number(value), {
      get attempt() {
        return context.getAttempt();
      },
      get signal() {
        return context.getSignal();
      },
    });
  const controllers = [classWith(EventPattern("orders") as MethodDecorator, work)];
  const nest = await NestFactory.createMicroservice(moduleWith({ controllers }), {
    ...quiet,
    strategy,
  });
  await nest.listen();
  return { close: () => nest.close() };
};

const tracing: Tracing = {
  traceSend: (records, send) => send(records),
  traceAttempt: async (_, work) => await work(),
};
const traced =
  (start: EntryPoint): EntryPoint =>
  (app, ...rest) =>
    start({ options: { ...app.options, tracing } }, ...rest);
const numbers = { value: json<number>() };

export const groupRuns: EntryPoints = {
  run: running((client) => client.consumer(group), inGroup),
  "a transactional run": running((client) => client.consumer(group), {
    ...inGroup,
    transactional: true,
  }),
  "a typed and traced run": traced(
    running((client) => client.topic("orders", numbers).consumer(member), inGroup),
  ),
  "@GroupHandler": decorated((limits) => GroupHandler(group, { ...inGroup, ...limits })),
  "@EventPattern": transported,
};

export const runs: EntryPoints = {
  ...groupRuns,
  "run in queue mode": running((client) => client.consumer(queue), { retry }),
  "a defined queue's worker": running((client) =>
    client.queue(defineQueue("orders", { retry })).worker(),
  ),
  "@QueueHandler": decorated((limits) => QueueHandler(group, { retry, ...limits })),
};

export const committingLoops: EntryPoints = {
  "a group's loop": looping((client) => client.consumer(group)),
  "a typed loop": looping((client) => client.topic("orders", numbers).consumer(member)),
  "a queue's loop": looping((client) => client.consumer(queue)),
};

export const loops: EntryPoints = {
  ...committingLoops,
  "a loop without a group": looping((client) =>
    client.consumer({ topics: "orders", from: "earliest" }),
  ),
  "a table's changes": looping((client) => client.table("orders").changes()),
};

/** Its body gets a whole batch, so the event loop has a turn only between batches. */
export const batches: EntryPoints = {
  "a loop over batches": looping((client) => client.consumer(group).batches()),
};

export const operators: EntryPoints = {
  "a stream's operator": withClient((client, handle) => {
    const streams = new Streams({ client, name: "billing" });
    streams
      .stream("orders")
      .filter((record) => handle(numberOf(record)) === undefined)
      .to("invoices");
    void streams.run();
    return streams;
  }),
};

/** NestJS imports some modules at its first start, and virtual time does not wait for an import. */
export async function loadNest(): Promise<void> {
  const strategy = new MillraceTransport({ consumer: member });
  const nest = await NestFactory.createMicroservice(moduleWith({}), { ...quiet, strategy });
  await nest.close();
}
