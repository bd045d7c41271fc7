// NestJS gives a transport only the handlers without a tag, and those whose tag is its `transportId`.
// This file decides about the other `@EventPattern` handlers, so that none is dropped in silence.

import { MetadataScanner } from "@nestjs/core";
import { Transport } from "@nestjs/microservices";
import type { Millrace } from "millrace";
import { logger } from "../create-client.js";
import type { Provider } from "../discovery.js";
import { type Application, lifetimeOfApp } from "../lifetime.js";

/** The second argument of `@EventPattern`, which names the handler's transport. */
export type Tag = Transport | symbol;

/** NestJS' number for an event handler, and its keys. Its index exports none of them. */
const EVENT_HANDLER = 2;
const metadataOf = (key: string, method: object) =>
  Reflect.getMetadata(`microservices:${key}`, method);

export interface EventHandler {
  readonly name: string;
  readonly patterns: readonly unknown[];
  readonly tag: Tag | undefined;
  /** NestJS passes this object to `addHandler`, and each method has its own. */
  readonly extras: object;
}

/** The tags that the transports were told to serve, by strategy. */
export const namedTags: WeakMap<object, readonly Tag[]> = new WeakMap();

function eventHandlersOf(providers: Iterable<Provider>): EventHandler[] {
  const prototypes = [...providers].flatMap(({ instance }) =>
    typeof instance === "object" && instance !== null
      ? (Object.getPrototypeOf(instance) ?? [])
      : [],
  );
  return [...new Set(prototypes)].flatMap((prototype) =>
    new MetadataScanner()
      .getAllMethodNames(prototype)
      .filter((key) => metadataOf("handler_type", prototype[key]) === EVENT_HANDLER)
      .map((key) => ({
        name: `${prototype.constructor.name}.${key}`,
        patterns: metadataOf("pattern", prototype[key]),
        tag: metadataOf("transport", prototype[key]),
        extras: metadataOf("pattern_extras", prototype[key]),
      })),
  );
}

const tagText = (tag: Tag | undefined): string =>
  typeof tag === "number" ? `Transport.${Transport[tag]}` : String(tag);

/**
 * Returns the handlers that the strategy serves beside those that NestJS has given it, and warns of
 * each that no server of the application serves. An unclaimed symbol may keep a handler off the other
 * servers of a hybrid application, or belong to another process. So without the option `tags`, only a
 * strategy that would serve nothing takes such a handler, and only if the handler's topics exist.
 */
export async function furtherHandlers(
  app: Application,
  strategy: { readonly transportId: Tag; getHandlers(): ReadonlyMap<string, unknown> },
  client: Millrace,
): Promise<EventHandler[]> {
  const modules = [...app.container.getModules().values()];
  const declared = eventHandlersOf(modules.flatMap(({ controllers }) => [...controllers.values()]));
  for (const each of eventHandlersOf(modules.flatMap(({ providers }) => [...providers.values()]))) {
    if (!declared.some(({ extras }) => extras === each.extras)) {
      throw new Error(
        `${each.name} cannot run: list its class among a module's controllers, where alone @EventPattern works`,
      );
    }
  }
  const named = namedTags.get(strategy);
  const claimed = [...lifetimeOfApp(app).servers].flatMap((server) => [
    Reflect.get(server, "transportId"),
    ...(namedTags.get(server) ?? []),
  ]);
  const tagged = declared.filter(({ tag }) => tag !== undefined && tag !== strategy.transportId);
  if (named !== undefined) {
    return tagged.filter(({ tag }) => named.includes(tag as Tag));
  }
  const unclaimed = tagged.filter(({ tag }) => !claimed.includes(tag));
  const isIdle = strategy.getHandlers().size === 0;
  const topics = isIdle && unclaimed.length > 0 ? await client.admin().listTopics() : [];
  const isTopic = (pattern: unknown): boolean =>
    pattern instanceof RegExp || topics.some(({ name }) => name === pattern);
  return unclaimed.filter(({ name, patterns, tag }) => {
    const isServed = isIdle && typeof tag === "symbol" && patterns.every(isTopic);
    const outcome = isServed
      ? "so the Millrace transport serves it"
      : "and Millrace does not serve it";
    logger.warn(
      `no server of the application has the tag ${tagText(tag)} of ${name}, ${outcome}. The transport's option tags lists the tags to serve, and tags: [] leaves all of them`,
    );
    return isServed;
  });
}
