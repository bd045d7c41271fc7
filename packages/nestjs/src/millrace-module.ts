import type { DynamicModule, FactoryProvider } from "@nestjs/common";
import { ModulesContainer } from "@nestjs/core";
import type { Millrace } from "millrace";
import { checkedName, clientToken, healthToken, MODULE_OPTIONS } from "./clients.js";
import { type ClientOptions, checkedOptions, createClient } from "./create-client.js";
import { Handlers } from "./handlers.js";
import { checkedStart, type HandlerStart } from "./lifetime.js";
import { MillraceHealth } from "./millrace-health.js";
import { closeOptionsOf, type ShutdownOptions } from "./running-handler.js";

/** The client's options, and when the decorated handlers start and stop. */
export interface MillraceModuleOptions extends ClientOptions, ShutdownOptions {
  /**
   * Default: after the start-up hooks, with a warning if they take long. `"afterHooks"` waits
   * without that warning. `"beforeHooks"` starts the handlers before `onApplicationBootstrap`.
   */
  readonly startHandlers?: HandlerStart | undefined;
}

/** A factory of the client's options, with the providers that it needs and their modules. */
export interface MillraceModuleAsyncOptions
  extends Pick<DynamicModule, "imports">,
    Pick<FactoryProvider<MillraceModuleOptions>, "inject" | "useFactory"> {}

/** Provides `Millrace` and `MillraceHealth` to all modules, and runs the decorated handlers. */
// biome-ignore lint/complexity/noStaticOnlyClass: NestJS identifies a module by its class.
export class MillraceModule {
  /** Returns the module for the root module's `imports`. */
  static forRoot(options: MillraceModuleOptions = {}): DynamicModule {
    return moduleOf(undefined, { useFactory: () => options });
  }

  /** Returns the module with options that other providers supply. */
  static forRootAsync(options: MillraceModuleAsyncOptions): DynamicModule {
    return moduleOf(undefined, options);
  }

  /** Returns the module of a further client, for `@InjectClient(name)` and `@UseClient(name)`. */
  static forClient(name: string, options: MillraceModuleOptions): DynamicModule {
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
      { provide: MODULE_OPTIONS, inject, useFactory },
      {
        provide: clientToken(name),
        inject: [MODULE_OPTIONS],
        useFactory: (options: MillraceModuleOptions) => {
          const {
            startHandlers: _start,
            abortAfterMs: _abort,
            closeTimeoutMs: _close,
            ...clientOptions
          } = checkedOptions(options);
          return createClient(clientOptions);
        },
      },
      {
        provide: Handlers,
        inject: [clientToken(name), ModulesContainer, MODULE_OPTIONS],
        useFactory: (client: Millrace, modules: ModulesContainer, options: MillraceModuleOptions) =>
          new Handlers(
            client,
            modules,
            checkedStart(options.startHandlers),
            closeOptionsOf(options),
          ),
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
