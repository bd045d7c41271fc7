// Finds the decorated methods of an application, and the client of each.

import type { InjectionToken } from "@nestjs/common";
import { ContextIdFactory, MetadataScanner, ModuleRef, type ModulesContainer } from "@nestjs/core";
import type { Millrace } from "millrace";
import { clientNameOf, clientToken, MODULE_OPTIONS } from "./clients.js";
import { logger } from "./create-client.js";
import { type Method, type StartHandler, startsOf, unfoundHandlers } from "./decorators.js";

type Module = NonNullable<ReturnType<ModulesContainer["get"]>>;
export type Provider = ReturnType<Module["getProviderByKey"]>;
type Instance = Record<string, Method>;

export interface FoundHandler {
  readonly name: string;
  readonly client: Millrace;
  readonly method: Method;
  readonly start: StartHandler;
}

/** @throws Error for a handler whose client the application lacks */
export function findHandlers(modules: ModulesContainer): FoundHandler[] {
  const found: FoundHandler[] = [];
  // Several providers can share an instance.
  const seen = new Set<unknown>();
  for (const module of modules.values()) {
    for (const provider of [...module.providers.values(), ...module.controllers.values()]) {
      const identity = isShared(provider) ? provider.instance : provider;
      if (provider.isAlias || seen.has(identity)) {
        continue;
      }
      seen.add(identity);
      const prototype = prototypeOf(provider);
      if (prototype !== null) {
        found.push(...handlersOf(module, provider, prototype));
      }
    }
  }
  return found;
}

const isShared = (provider: Provider): boolean =>
  provider.isDependencyTreeStatic() && !provider.isTransient;

/** A scoped factory has made no instance yet, so only its token can name its class. */
function prototypeOf(provider: Provider): Instance | null {
  const { instance, isFactory, metatype, token } = provider;
  if (isShared(provider)) {
    return typeof instance === "object" && instance !== null
      ? Object.getPrototypeOf(instance)
      : null;
  }
  const type = isFactory ? token : metatype;
  return typeof type === "function" ? (type.prototype ?? null) : null;
}

function handlersOf(module: Module, provider: Provider, prototype: Instance): FoundHandler[] {
  return new MetadataScanner().getAllMethodNames(prototype).flatMap((key) => {
    const declared = prototype[key] as Method;
    return startsOf(declared).map((start) => {
      unfoundHandlers.delete(start);
      const name = `${prototype.constructor.name}.${key}`;
      const clientName = clientNameOf(declared) ?? clientNameOf(prototype.constructor);
      const client = injected(module, clientToken(clientName));
      if (client === undefined) {
        const call = clientName === undefined ? "forRoot(...)" : `forClient("${clientName}", ...)`;
        throw new Error(`${name} has no client: import MillraceModule.${call}`);
      }
      return { name, client, start, method: methodOf(module, provider, key) };
    });
  });
}

/**
 * Returns the client of the nearest `MillraceModule`; global modules come last. A client that the
 * application provides itself runs no handlers.
 */
function injected(
  module: Module,
  token: InjectionToken,
  visited: Set<Module> = new Set(),
): Millrace | undefined {
  const isOwn = visited.size === 0;
  visited.add(module);
  for (const imported of module.imports) {
    if (visited.has(imported) || !(isOwn || module.exports.has(imported.metatype))) {
      continue;
    }
    const client =
      imported.exports.has(token) && imported.providers.has(MODULE_OPTIONS)
        ? imported.getProviderByKey<Millrace>(token).instance
        : injected(imported, token, visited);
    if (client !== undefined) {
      return client;
    }
  }
  return undefined;
}

/** A scoped provider gets an instance for each call, and the record is its `REQUEST`. */
function methodOf(module: Module, provider: Provider, key: string): Method {
  const call = (instance: Instance, args: unknown[]): unknown =>
    Reflect.apply(instance[key] as Method, instance, args);
  if (isShared(provider)) {
    return (...args) => call(provider.instance as Instance, args);
  }
  const moduleRef = module.getProviderByKey<ModuleRef>(ModuleRef).instance;
  return async (...args) => {
    const contextId = ContextIdFactory.create();
    moduleRef.registerRequestByContextId(args[0], contextId);
    return call(await moduleRef.resolve(provider.token, contextId, { strict: true }), args);
  };
}

/** Warns once of each decorated method that no provider has, with the likely reasons. */
export function warnOfUnfound(advise: (type: string) => string): void {
  for (const { method, type } of unfoundHandlers.values()) {
    logger.warn(`${type}.${method} does not run in this application: ${advise(type)}`);
  }
  unfoundHandlers.clear();
}
