// Runs the decorated methods of one client, within the application's lifetime.

import type { OnApplicationBootstrap, OnApplicationShutdown } from "@nestjs/common";
import { type ModulesContainer, NestApplicationContext } from "@nestjs/core";
import type { Millrace } from "millrace";
import { logger } from "./create-client.js";
import { type FoundHandler, findHandlers } from "./discovery.js";
import { type Application, lifetimeOf, type Member } from "./lifetime.js";
import { RunningHandler } from "./running-handler.js";
import { wrapMethod } from "./wrap-method.js";

export class Handlers implements Member, OnApplicationBootstrap, OnApplicationShutdown {
  readonly running: RunningHandler[] = [];
  readonly #client: Millrace;
  readonly #modules: ModulesContainer;
  #found: readonly FoundHandler[] = [];

  constructor(client: Millrace, modules: ModulesContainer) {
    this.#client = client;
    this.#modules = modules;
  }

  onApplicationBootstrap(): Promise<void> {
    this.#found = findHandlers(this.#modules).filter(({ client }) => client === this.#client);
    return lifetimeOf(this.#modules).join(this);
  }

  start(): void {
    this.running.length = 0;
    for (const { client, method, name, start } of this.#found) {
      this.running.push(new RunningHandler(name, start(client, method)));
    }
  }

  async stop(): Promise<void> {
    await Promise.all(this.running.map((handler) => handler.close()));
  }

  /** The client closes last, so that other hooks and the last HTTP requests can still send. */
  onApplicationShutdown(): Promise<void> {
    return this.#client.close();
  }
}

// An application without `MillraceModule` has no `Handlers` that could report a missing client.
// Tests build such applications on purpose, so the start goes on.
wrapMethod<Application, Promise<void>>(NestApplicationContext, "callBootstrapHook", (app, call) => {
  const modules = app.container.getModules();
  if (![...modules.values()].some(({ providers }) => providers.has(Handlers))) {
    try {
      findHandlers(modules);
    } catch (error) {
      logger.warn(`no handler runs, because ${(error as Error).message}`);
    }
  }
  return call();
});
