// Runs the decorated methods of one client, within the application's lifetime.

import type { OnApplicationBootstrap, OnApplicationShutdown } from "@nestjs/common";
import { LazyModuleLoader, type ModulesContainer, NestApplicationContext } from "@nestjs/core";
import type { Millrace, ReaderCloseOptions } from "millrace";
import { logger } from "./create-client.js";
import type { WorkerHook } from "./decorators.js";
import { type FoundHandler, findHandlers, warnOfUnfound } from "./discovery.js";
import { type Application, type HandlerStart, lifetimeOf, type Member } from "./lifetime.js";
import { RunningHandler } from "./running-handler.js";
import { wrapMethod } from "./wrap-method.js";

export class Handlers implements Member, OnApplicationBootstrap, OnApplicationShutdown {
  readonly running: RunningHandler[] = [];
  readonly #client: Millrace;
  readonly #modules: ModulesContainer;
  readonly #when: HandlerStart | undefined;
  readonly #closeOptions: ReaderCloseOptions;
  #found: readonly FoundHandler[] = [];
  #isStarted = false;

  constructor(
    client: Millrace,
    modules: ModulesContainer,
    when: HandlerStart | undefined,
    closeOptions: ReaderCloseOptions,
  ) {
    this.#closeOptions = closeOptions;
    this.#client = client;
    this.#modules = modules;
    this.#when = when;
    if (when !== "afterHooks") {
      lifetimeOf(modules).waiters.add(() => !this.#isStarted && this.#hasHandlers());
    }
  }

  async onApplicationBootstrap(): Promise<void> {
    this.#found = this.#find();
    await lifetimeOf(this.#modules).join(this);
    if (this.#when === "beforeHooks") {
      this.start();
    }
  }

  start(): void {
    if (this.#isStarted) {
      return;
    }
    this.#isStarted = true;
    this.running.length = 0;
    const hooks = this.#found.flatMap(({ start, ...hook }) =>
      typeof start === "function" ? [] : [{ ...hook, ...start }],
    );
    const queues = new Set<string>();
    const onWorker: WorkerHook = (queue, worker) => {
      queues.add(queue);
      for (const { method, name } of hooks.filter(({ workersOf }) => workersOf === queue)) {
        new Promise((resolve) => resolve(method(worker))).catch((error: unknown) =>
          logger.error(`${name} has failed: ${String(error)}`),
        );
      }
    };
    for (const { method, name, start } of this.#found) {
      if (typeof start === "function") {
        this.running.push(new RunningHandler(name, start(this.#client, method, onWorker)));
      }
    }
    for (const { name, workersOf } of hooks.filter((hook) => !queues.has(hook.workersOf))) {
      logger.warn(
        `${name} is never called, because its client has no @QueueHandler of ${workersOf}`,
      );
    }
  }

  async stop(): Promise<void> {
    this.#isStarted = false;
    await Promise.all(this.running.map((handler) => handler.close(this.#closeOptions)));
  }

  #find(): FoundHandler[] {
    return findHandlers(this.#modules).filter(({ client }) => client === this.#client);
  }

  #hasHandlers(): boolean {
    try {
      return this.#find().length > 0;
    } catch {
      // A handler is declared wrongly, which `onApplicationBootstrap` reports.
      return true;
    }
  }

  /** The client closes last, so that other hooks and the last HTTP requests can still send. */
  onApplicationShutdown(): Promise<void> {
    return this.#client.close();
  }
}

// This runs in every application, because one without `MillraceModule` has no `Handlers` that could
// report a missing client. Tests build such applications on purpose, so the start goes on.
wrapMethod<Application, Promise<void>>(NestApplicationContext, "callBootstrapHook", (app, call) => {
  const modules = app.container.getModules();
  try {
    findHandlers(modules);
    warnOfUnfound(
      (type) =>
        `list ${type} among a module's providers; if a scoped factory makes it, write provide: ${type}. The method must not be static, overridden, or replaced by a decorator above Millrace's`,
    );
  } catch (error) {
    if (![...modules.values()].some(({ providers }) => providers.has(Handlers))) {
      logger.warn(`no handler runs, because ${(error as Error).message}`);
    }
  }
  return call();
});

wrapMethod<LazyModuleLoader, Promise<unknown>>(LazyModuleLoader, "load", async (_, load) => {
  const loaded = await load();
  warnOfUnfound((type) => `handlers start with the application, so do not load ${type} lazily`);
  return loaded;
});
