// The time in which handlers may run: from the end of an application's start to its first shutdown
// hook. NestJS has no hook for either moment, and tells a transport of neither, so this file wraps
// the methods that start and close an application.

import { type ModulesContainer, NestApplication, NestApplicationContext } from "@nestjs/core";
import { logger } from "./create-client.js";
import { warnIfSlow } from "./waiting-hooks.js";
import { type Class, wrapMethod } from "./wrap-method.js";

/** A hybrid application may start its transports, and never call `init()` or `listen()`. */
const INIT_GRACE_MS = 5_000;

/** When handlers start: before the application's `onApplicationBootstrap` hooks, or after them. */
export type HandlerStart = "afterHooks" | "beforeHooks";

export function checkedStart(value: HandlerStart | undefined): HandlerStart | undefined {
  if (value !== undefined && value !== "afterHooks" && value !== "beforeHooks") {
    throw new TypeError('startHandlers: expected "afterHooks" or "beforeHooks"');
  }
  return value;
}

/** The strategies of Millrace whose `listen` has not been called. */
export const idleStrategies: WeakSet<object> = new WeakSet();

/** Something that runs handlers. A start that is repeated after a failure starts it again. */
export interface Member {
  start(): void | Promise<void>;
  /** Resolves when the running handlers have finished. It may precede `start`. */
  stop(): Promise<void>;
}

/** An application of any kind. A hybrid one shares its modules with its microservices. */
export interface Application {
  readonly constructor: Class;
  readonly container: { getModules(): ModulesContainer };
  /** The strategy of a microservice. */
  readonly serverInstance?: object;
  /** Of a microservice: passes the controllers' handlers to its strategy. */
  registerListeners?(): void;
}

export class Lifetime {
  /** The strategies of the application's microservices, whatever their transport. */
  readonly servers: Set<object> = new Set();
  /** Each returns whether handlers wait for the hooks, although no option has asked for that. */
  readonly waiters: Set<() => boolean> = new Set();
  #state: "starting" | "failed" | "running" | "ended" = "starting";
  readonly #members = new Set<Member>();
  /** The application of each step of the start that is in progress. */
  readonly #steps: Application[] = [];
  /** The application that has called the start-up hooks. */
  #initialized: Application | undefined;
  #grace: ReturnType<typeof setTimeout> | undefined;

  get isStarting(): boolean {
    return this.#state === "starting" || this.#state === "failed";
  }

  /** Starts the member when the application has started, which may be now. */
  async join(member: Member): Promise<void> {
    if (!this.#members.has(member)) {
      this.#members.add(member);
      if (this.#state === "running") {
        await member.start();
      }
    }
  }

  /** Runs a step of the start, such as `init()` or `listen()`. Steps nest and overlap. */
  async step<T>(app: Application, work: () => Promise<T>): Promise<T> {
    clearTimeout(this.#grace);
    this.#steps.push(app);
    try {
      const result = await work().finally(() => this.#steps.splice(this.#steps.indexOf(app), 1));
      await this.#afterStep(app);
      return result;
    } catch (error) {
      // A running application outlives a microservice that it connects later.
      if (this.isStarting) {
        await this.#stop("failed");
      }
      throw error;
    }
  }

  /** Runs the `onApplicationBootstrap` hooks, and warns if they may be waiting for a handler. */
  async runHooks(app: Application, hooks: () => Promise<void>): Promise<void> {
    await warnIfSlow("onApplicationBootstrap", this.waiters, hooks);
    this.#initialized = app;
  }

  end(): Promise<void> {
    return this.#stop("ended");
  }

  async #afterStep(app: Application): Promise<void> {
    if (this.#state === "running" || this.#state === "ended") {
      return;
    }
    if (app === this.#initialized && !this.#steps.includes(app)) {
      await this.#run();
    } else if (this.#steps.length === 0 && this.#state === "failed") {
      // A transport has joined its group since another step failed.
      await this.#stop("failed");
    } else if (this.#steps.length === 0 && this.#members.size > 0) {
      this.#grace = setTimeout(() => this.#runWithoutInit(), INIT_GRACE_MS).unref();
    }
  }

  async #run(): Promise<void> {
    this.#state = "running";
    this.#grace = setTimeout(() => this.#warnOfIdle(), INIT_GRACE_MS).unref();
    try {
      await Promise.all([...this.#members].map(async (member) => member.start()));
    } catch (error) {
      if (this.#state === "running") {
        await this.#stop("failed");
      }
      throw error;
    }
  }

  /** A member that fails to stop must keep neither the others nor the providers from stopping. */
  async #stop(state: "failed" | "ended"): Promise<void> {
    this.#state = state;
    clearTimeout(this.#grace);
    await Promise.all([...this.#members].map((member) => member.stop().catch(logFailure)));
  }

  #warnOfIdle(): void {
    if ([...this.servers].some((server) => idleStrategies.has(server))) {
      logger.warn("the transport's handlers do not run: call app.startAllMicroservices()");
    }
  }

  #runWithoutInit(): void {
    logger.warn(
      "the handlers start without the application's start-up hooks: call app.init() before startAllMicroservices()",
    );
    this.#run().catch(logFailure);
  }
}

const logFailure = (error: unknown): void => logger.error(error);

const byModules = new WeakMap<object, Lifetime>();
const byStrategy = new WeakMap<object, Application>();

/** Returns the lifetime of the application that has this `ModulesContainer`. */
export function lifetimeOf(modules: object): Lifetime {
  const lifetime = byModules.get(modules) ?? new Lifetime();
  byModules.set(modules, lifetime);
  return lifetime;
}

/** Returns a strategy's microservice, if the strategy belongs to one. */
export const applicationOf = (strategy: object): Application | undefined =>
  byStrategy.get(strategy);

export const lifetimeOfApp = (app: Application): Lifetime => lifetimeOf(app.container.getModules());

function wrapAsStep(type: Class, name: string): void {
  wrapMethod<Application, Promise<unknown>>(type, name, (app, work) =>
    lifetimeOfApp(app).step(app, work),
  );
}

function endHandlersBefore(type: Class, name: string): void {
  wrapMethod<Application, Promise<unknown>>(type, name, async (app, close) => {
    await lifetimeOfApp(app).end();
    return await close();
  });
}

wrapMethod<Application, Promise<void>>(NestApplicationContext, "callBootstrapHook", (app, call) =>
  lifetimeOfApp(app).step(app, () => lifetimeOfApp(app).runHooks(app, call)),
);
wrapMethod<Application, Promise<void>>(NestApplicationContext, "callInitHook", (app, call) =>
  warnIfSlow("onModuleInit", lifetimeOfApp(app).waiters, call),
);
wrapAsStep(NestApplication, "init");
wrapAsStep(NestApplication, "listen");
endHandlersBefore(NestApplicationContext, "callDestroyHook");

// `@nestjs/microservices` is optional, so its class is found through a call of its constructor.
const microserviceClasses = new WeakSet<Class>();

wrapMethod<Application, void>(NestApplicationContext, "selectContextModule", (app, select) => {
  const { constructor: type, serverInstance } = app;
  if (serverInstance !== undefined) {
    byStrategy.set(serverInstance, app);
    lifetimeOfApp(app).servers.add(serverInstance);
    if (!microserviceClasses.has(type)) {
      microserviceClasses.add(type);
      wrapAsStep(type, "init");
      wrapAsStep(type, "listen");
      // This method closes the clients of `@Client()` before it calls any hook.
      endHandlersBefore(type, "closeApplication");
    }
  }
  select();
});
