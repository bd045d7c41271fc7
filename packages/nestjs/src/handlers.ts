// Runs the decorated methods of an application, from its bootstrap to its shutdown.

import type {
  OnApplicationBootstrap,
  OnApplicationShutdown,
  OnModuleDestroy,
} from "@nestjs/common";
import { type DiscoveryService, MetadataScanner } from "@nestjs/core";
import type { Millrace } from "millrace";
import { type Method, startsOf } from "./decorators.js";
import { RunningHandler } from "./running-handler.js";

type Provider = ReturnType<DiscoveryService["getProviders"]>[number];

export class Handlers implements OnApplicationBootstrap, OnModuleDestroy, OnApplicationShutdown {
  readonly running: RunningHandler[] = [];
  readonly #client: Millrace;
  readonly #discovery: DiscoveryService;

  constructor(client: Millrace, discovery: DiscoveryService) {
    this.#client = client;
    this.#discovery = discovery;
  }

  onApplicationBootstrap(): void {
    const all = [...this.#discovery.getProviders(), ...this.#discovery.getControllers()];
    // Several providers can share an instance.
    for (const [instance, provider] of new Map(all.map((each) => [each.instance, each]))) {
      if (typeof instance === "object" && instance !== null && instance !== this) {
        this.#start(provider);
        this.#stopBefore(instance);
      }
    }
  }

  async onModuleDestroy(): Promise<void> {
    await Promise.all(this.running.map((handler) => handler.close()));
  }

  /** The client closes last, so that other hooks and the last HTTP requests can still send. */
  onApplicationShutdown(): Promise<void> {
    return this.#client.close();
  }

  #start(provider: Provider): void {
    const { instance } = provider;
    const prototype = Object.getPrototypeOf(instance);
    for (const key of new MetadataScanner().getAllMethodNames(prototype)) {
      for (const start of startsOf(prototype[key])) {
        const name = `${prototype.constructor.name}.${key}`;
        if (!provider.isDependencyTreeStatic() || provider.isTransient) {
          throw new Error(
            `${name} cannot handle records: its provider must have the default scope`,
          );
        }
        const method: Method = (...args) => instance[key](...args);
        this.running.push(new RunningHandler(name, start(this.#client, method)));
      }
    }
  }

  /**
   * NestJS destroys global modules last, and has no earlier hook. Without this wait, a provider
   * could close its database under a running handler.
   */
  #stopBefore(instance: Partial<OnModuleDestroy>): void {
    const destroy = instance.onModuleDestroy;
    if (typeof destroy === "function") {
      Reflect.set(instance, "onModuleDestroy", async () => {
        await this.onModuleDestroy();
        await destroy.call(instance);
      });
    }
  }
}
