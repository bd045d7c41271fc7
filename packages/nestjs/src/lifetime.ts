// The time in which handlers may run: from the end of an application's last start-up hook to its
// first shutdown hook. NestJS has no hook for either moment, and tells a transport of neither, so
// this file wraps the methods that call the hooks.

import { NestApplication, NestApplicationContext } from "@nestjs/core";
import { logger } from "./create-client.js";
import { wrapMethod } from "./wrap-method.js";

/** A hybrid application may start its transports, and never call `init()` or `listen()`. */
const INIT_GRACE_MS = 5_000;

/** Something that runs handlers. */
export interface Member {
  start(): void | Promise<void>;
  /** Resolves when the running handlers have finished. It may precede `start`. */
  stop(): Promise<void>;
}

/** An application of any kind. A hybrid one shares its modules with its microservices. */
export interface Application {
  readonly container: { getModules(): object };
}

export class Lifetime {
  #state: "created" | "starting" | "running" | "ended" = "created";
  readonly #members = new Set<Member>();

  /** Starts the member when the application has started, which may be now. */
  async join(member: Member): Promise<void> {
    if (this.#members.has(member)) {
      return;
    }
    this.#members.add(member);
    if (this.#state === "running") {
      await member.start();
    } else if (this.#state === "created") {
      setTimeout(() => this.#runWithoutInit(), INIT_GRACE_MS).unref();
    }
  }

  /** Runs a part of the start. Its failure stops the members. */
  async starting<T>(work: () => Promise<T>): Promise<T> {
    if (this.#state === "created") {
      this.#state = "starting";
    }
    try {
      return await work();
    } catch (error) {
      await this.#stopMembers();
      throw error;
    }
  }

  async run(): Promise<void> {
    if (this.#state === "created" || this.#state === "starting") {
      this.#state = "running";
      await Promise.all([...this.#members].map(async (member) => member.start()));
    }
  }

  end(): Promise<void> {
    this.#state = "ended";
    return this.#stopMembers();
  }

  /** A member that fails to stop must keep neither the others nor the providers from stopping. */
  async #stopMembers(): Promise<void> {
    await Promise.all([...this.#members].map((member) => member.stop().catch(logFailure)));
    this.#members.clear();
  }

  #runWithoutInit(): void {
    if (this.#state === "created") {
      logger.warn(
        "the handlers start without the application's start-up hooks: call app.init() before startAllMicroservices()",
      );
      this.run().catch(logFailure);
    }
  }
}

const logFailure = (error: unknown): void => logger.error(error);

const lifetimes = new WeakMap<object, Lifetime>();

/** Returns the lifetime of the application that has this `ModulesContainer`. */
export function lifetimeOf(modules: object): Lifetime {
  const lifetime = lifetimes.get(modules) ?? new Lifetime();
  lifetimes.set(modules, lifetime);
  return lifetime;
}

function around(
  type: { readonly name: string; readonly prototype: object },
  name: string,
  wrapper: (lifetime: Lifetime, original: () => Promise<unknown>) => Promise<unknown>,
): void {
  wrapMethod<Application, Promise<unknown>>(type, name, ({ container }, original) =>
    wrapper(lifetimeOf(container.getModules()), original),
  );
}

around(NestApplication, "init", (lifetime, init) => lifetime.starting(init));

around(NestApplicationContext, "callBootstrapHook", (lifetime, callHooks) =>
  lifetime.starting(async () => {
    await callHooks();
    await lifetime.run();
  }),
);

around(NestApplicationContext, "callDestroyHook", async (lifetime, callHooks) => {
  await lifetime.end();
  await callHooks();
});
