// A user's program beside a simulated broker, with the SDK that a cell is given.

import { AsyncLocalStorage } from "node:async_hooks";
import { createNodeRuntime } from "@millrace/runtime/node";
import type { Millrace, MillraceOptions } from "millrace";
import { loadModules } from "../../../harnesses/sim/everything/load-modules.js";
import { type App, Shop } from "../../handlers/shop.js";
import type { Check, Sdk } from "../table.js";

export const never = (): Promise<never> => new Promise(() => {});

/** Resolves to "ok", or to the error's code or message. */
export const outcomeOf = (work: Promise<unknown>): Promise<string> =>
  work.then(
    () => "ok",
    (error) => error.code ?? error.message,
  );

export class Program {
  readonly sdk: Sdk;
  readonly shop: Shop;
  /** The user whose request is being served. */
  readonly user = new AsyncLocalStorage<string>();
  readonly #app: App;

  constructor(sdk: Sdk, shop: Shop) {
    this.sdk = sdk;
    this.shop = shop;
    this.#app = shop.app();
  }

  client(options: Partial<MillraceOptions> = {}): Millrace {
    return new this.sdk.Millrace({ ...this.#app.options, ...options });
  }

  sleep(durationMs: number): Promise<void> {
    return this.#app.process.sleep(durationMs);
  }

  /** Returns a function that gives the whole seconds since this call. */
  stopwatch(): () => number {
    const { process } = this.#app;
    const startMs = process.nowMs;
    return () => Math.round((process.nowMs - startMs) / 1000);
  }

  /** Ends the process at once, as `process.exit` does. */
  exit(): void {
    this.#app.process.machine.crash();
  }

  countWarnings(word: string): number {
    return this.#app.process.warnings.filter((text) => text.includes(word)).length;
  }

  /** Resolves as `outcomeOf`, or to "hangs" after a minute. */
  outcome(work: Promise<unknown>): Promise<string> {
    return Promise.race([outcomeOf(work), this.shop.sleep(60_000).then(() => "hangs")]);
  }
}

/** Releases up to 0.7.0 import code at its first use, and virtual time does not wait for that. */
async function loadLateCode(sdk: Sdk): Promise<void> {
  const runtime = { ...createNodeRuntime(), network: { dial: never } };
  await using client = new sdk.Millrace({ bootstrap: "ws://127.0.0.1:1", runtime });
  await client.transaction(() => {});
  if ("key" in client) {
    await outcomeOf(client.key("any", "any").read({ signal: AbortSignal.abort() }));
  }
}

export function check(
  expected: unknown,
  observe: (program: Program) => Promise<unknown>,
  orders: Parameters<typeof Shop.run>[0] = { records: 1 },
): Check {
  const run = async (sdk: Sdk): Promise<unknown> => {
    await loadModules();
    await loadLateCode(sdk);
    let seen: unknown;
    await Shop.run(orders, async (shop) => {
      const program = new Program(sdk, shop);
      seen = structuredClone(await observe(program).finally(() => program.user.disable()));
    });
    return seen;
  };
  return { expected, run };
}
