import type { DynamicModule, FactoryProvider } from "@nestjs/common";
import { ModulesContainer } from "@nestjs/core";
import type { Millrace } from "millrace";
import { checkedName, clientToken, healthToken } from "./clients.js";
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
    return moduleOf(undefined, { useFactory: () => options });
  }

  /** Returns the module with options that other providers supply. */
  static forRootAsync(options: MillraceModuleAsyncOptions): DynamicModule {
    return moduleOf(undefined, options);
  }

  /** Returns the module of a further client, for `@InjectClient(name)` and `@UseClient(name)`. */
  static forClient(name: string, options: ClientOptions): DynamicModule {
    return moduleOf(checkedName(name), { useFactory: () => options });
  }

  /** Returns the module of a further client, with options that other providers supply. */
  static forClientAsync(name: string, options: MillraceModuleAsyncOptions): DynamicModule {
    return moduleOf(checkedName(name), options);
  }
}

function moduleOf(
  name: string | undefined,
  { imports = [], inject = [], useFactory }: MillraceModuleAsyncOptions,
): DynamicModule {
  return {
    module: MillraceModule,
    global: true,
    imports,
    providers: [
      {
        provide: clientToken(name),
        inject,
        useFactory: async (...args: unknown[]) => createClient(await useFactory(...args)),
      },
      {
        provide: Handlers,
        inject: [clientToken(name), ModulesContainer],
        useFactory: (client: Millrace, modules: ModulesContainer) => new Handlers(client, modules),
      },
      {
        provide: healthToken(name),
        inject: [clientToken(name), Handlers],
        useFactory: (client: Millrace, { running }: Handlers) =>
          new MillraceHealth(client, running),
      },
    ],
    exports: [clientToken(name), healthToken(name)],
  };
}
