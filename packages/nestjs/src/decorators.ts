// The decorators only mark methods. `Handlers` finds the marks, and runs the consumers.

import { SetMetadata } from "@nestjs/common";
import type {
  Consumer,
  ConsumerOptions,
  JobHandler,
  JobWorker,
  Millrace,
  QueueConsumerOptions,
  QueueDefinition,
  QueueRunOptions,
  RunOptions,
  WorkOptions,
} from "millrace";

/** The options of `client.consumer()`, which must name a group. */
export type GroupHandlerOptions = ConsumerOptions & { readonly group: string };
/** The options of `client.consumer()` for a queue. */
export type QueueHandlerOptions = Omit<QueueConsumerOptions, "mode">;

/** Decorates a method that takes jobs with this data, and returns this result. Another method does not compile. */
export type JobMethodDecorator<Data, Result = unknown> = <Handler extends JobHandler<Data, Result>>(
  target: object,
  name: string | symbol,
  descriptor: TypedPropertyDescriptor<Handler>,
) => void;

export type Method = (...args: unknown[]) => unknown;

export interface Started {
  readonly consumer: Pick<Consumer, "close" | "health">;
  readonly running: Promise<void>;
}

/** Hears of a defined queue's worker before it runs. */
export type WorkerHook = (queue: string, worker: JobWorker<unknown>) => void;

/** A decorator's request: a consumer's start, or the workers of a queue. */
export type StartHandler =
  | ((client: Millrace, method: Method, onWorker: WorkerHook) => Started)
  | { readonly workersOf: string };

const HANDLERS = "millrace:handlers";

/** Returns one entry for each of the method's decorators. */
export const startsOf = (method: object): readonly StartHandler[] =>
  Reflect.getMetadata(HANDLERS, method) ?? [];

/** The decorated methods that no application has found yet, with the names of their classes. */
export const unfoundHandlers: Map<
  StartHandler,
  { readonly type: string; readonly method: string }
> = new Map();

const mark =
  (start: StartHandler): MethodDecorator =>
  (target, name, descriptor) => {
    const type = typeof target === "function" ? target : target.constructor;
    unfoundHandlers.set(start, { type: type.name, method: String(name) });
    const starts = [...startsOf(descriptor.value as object), start];
    return SetMetadata(HANDLERS, starts)(target, name, descriptor);
  };

/** Without a group, a consumer would lose its position at each start. */
export function assertGroup(options: { readonly group?: string } | undefined, owner: string): void {
  if (options?.group === undefined) {
    throw new TypeError(`${owner} needs a group, such as { group: "billing" }`);
  }
}

/** Runs the method as the handler of a consumer group, as `client.consumer(options).run(method, run)` does. */
export function GroupHandler(options: GroupHandlerOptions, run?: RunOptions): MethodDecorator {
  assertGroup(options, "@GroupHandler");
  return mark((client, method) => {
    const consumer = client.consumer(options);
    return { consumer, running: consumer.run(method, run) };
  });
}

/** Runs the method as a worker of a queue of `defineQueue`. Its parameter is a `Job`, and it returns the job's result. */
export function QueueHandler<In, Out, ResultIn = unknown, ResultOut = ResultIn>(
  queue: QueueDefinition<In, Out, ResultIn, ResultOut>,
  options?: WorkOptions,
): JobMethodDecorator<Out, ResultIn>;
/** Runs the method as a worker of any topics, as `client.consumer(options).run(method, run)` does. */
export function QueueHandler(options: QueueHandlerOptions, run?: QueueRunOptions): MethodDecorator;
export function QueueHandler(
  queue: QueueDefinition | QueueHandlerOptions,
  run?: QueueRunOptions,
): MethodDecorator {
  return mark((client, method, onWorker) => {
    if (!isDefinition(queue)) {
      const consumer = client.consumer({ ...queue, mode: "queue" });
      return { consumer, running: consumer.run(method, run) };
    }
    const worker = client.queue(queue).worker();
    onWorker(queue.name, worker);
    return { consumer: worker, running: worker.run(method, run) };
  });
}

/**
 * Calls the method with the worker of each `@QueueHandler` of this queue, before its first job. The
 * method can subscribe to the worker's events, and keep it for `pause` and `resume`. It is not awaited.
 */
export function OnWorker(queue: Pick<QueueDefinition, "deadLetter" | "name">): MethodDecorator {
  if (typeof queue?.deadLetter !== "string") {
    throw new TypeError('@OnWorker needs a queue of defineQueue, such as defineQueue("emails")');
  }
  return mark({ workersOf: queue.name });
}

const isDefinition = (queue: QueueDefinition | QueueHandlerOptions): queue is QueueDefinition =>
  !("group" in Object(queue)) && !("topics" in Object(queue));
