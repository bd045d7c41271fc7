// The state that the keys of one client share. Its parts are created at their first use.

import type { ClusterClient } from "@millrace/client-core";
import { type Warn, warnerOf } from "@millrace/client-core";
import type { ClientRuntime } from "@millrace/runtime";
import type { PendingWork } from "../pending-work.js";
import type { SendTracer } from "../send-tracer.js";
import type { Shutdown } from "../shutdown.js";
import { createKeyRequests, type KeyRequests } from "./requests/index.js";
import { WatchLoop } from "./watch-loop.js";

export interface ClientKeysOptions {
  /** @throws MillraceError `CLOSED` */
  readonly cluster: () => ClusterClient;
  readonly pending: PendingWork;
  readonly aroundSend: SendTracer | undefined;
  /** It closes the loops, and waits for callbacks. Absent without a `Millrace`. */
  readonly shutdown?: Pick<Shutdown, "addReader" | "callbacks">;
}

const ignore = (): void => {};

export class ClientKeys {
  readonly warn: Warn;
  readonly runtime: ClientRuntime;
  readonly #options: ClientKeysOptions;
  #requests: KeyRequests | undefined;

  constructor(options: ClientKeysOptions) {
    this.#options = options;
    this.runtime = options.cluster().runtime;
    this.warn = warnerOf(this.runtime.logger);
  }

  /** @throws MillraceError `CLOSED` */
  requests(): KeyRequests {
    const cluster = this.#options.cluster();
    this.#requests ??= createKeyRequests(cluster, this.#options.aroundSend);
    return this.#requests;
  }

  /** Returns the loop of a watch that begins. */
  beginWatch(): WatchLoop {
    const loop = new WatchLoop(this.runtime);
    this.#options.shutdown?.addReader(loop);
    return loop;
  }

  /** Runs users' code, which keeps every call of a closing client. */
  asCallback<T>(work: () => Promise<T>): T | Promise<T> {
    return this.#options.shutdown?.callbacks.call(work) ?? work();
  }

  /** Makes the client's `close` wait for the work. */
  finishBeforeClose<T>(work: Promise<T>): Promise<T> {
    this.#options.pending.add(work.then(ignore, ignore));
    return work;
  }
}
