import type { DynamicModule, FactoryProvider } from "@nestjs/common";
import { DiscoveryModule, DiscoveryService } from "@nestjs/core";
import { Millrace } from "millrace";
import { type ClientOptions, createClient } from "./create-client.js";
import { Handlers } from "./handlers.js";
import { MillraceHealth } from "./millrace-health.js";

/** A factory of the client's options, with the providers that it needs and their modules. */
export interface MillraceModuleAsyncOptions
  extends Pick<DynamicModule, "imports">,
    Pick<FactoryProvider<ClientOptions>, "inject" | "useFactory"> {}

/** Provides `Millrace` and `MillraceHealth` to all modules, and runs the decorated handlers. */
// biome-ignore lint/complexity/noStaticOnlyClass: NestJS identifies a module by its class.
export class MillraceModule {
  /** Returns the module for the root module's `imports`. */
  static forRoot(options: ClientOptions = {}): DynamicModule {
    return MillraceModule.forRootAsync({ useFactory: () => options });
  }

  /** Returns the module with options that other providers supply. */
  static forRootAsync({
    imports = [],
    inject = [],
    useFactory,
  }: MillraceModuleAsyncOptions): DynamicModule {
    return {
      module: MillraceModule,
      global: true,
      imports: [DiscoveryModule, ...imports],
      providers: [
        {
          provide: Millrace,
          inject,
          useFactory: async (...args: unknown[]) => createClient(await useFactory(...args)),
        },
        {
          provide: Handlers,
          inject: [Millrace, DiscoveryService],
          useFactory: (client: Millrace, discovery: DiscoveryService) =>
            new Handlers(client, discovery),
        },
        {
          provide: MillraceHealth,
          inject: [Millrace, Handlers],
          useFactory: (client: Millrace, { running }: Handlers) =>
            new MillraceHealth(client, running),
        },
      ],
      exports: [Millrace, MillraceHealth],
    };
  }
}
