/**
 * A light client for a page that only reads. It has no producer, admin client, queue or schema.
 * @packageDocumentation
 */

// First of all: the classes below use the symbol that this defines.
import "./async-dispose.js";

import type { ConsumerOptions, ReaderCloseOptions } from "@millrace/client-consumer";
import { LoopConsumer } from "@millrace/client-consumer";
import {
  ClusterClient,
  clusterClientHabits,
  clusterClientOptions,
  copyOptions,
  type OptionTable,
  optional,
  readOptions,
  refusal,
  warnerOf,
} from "@millrace/client-core";
import { createBrowserRuntime } from "@millrace/runtime/browser";
import type { MillraceOptions } from "./client.js";
import { ClientKeys } from "./keys/client-keys.js";
import { plainCodec } from "./keys/key-codec.js";
import { KeyLog } from "./keys/key-log.js";
import { loggerOf, loggerRule } from "./logger-option.js";
import { PendingWork } from "./pending-work.js";
import { Shutdown } from "./shutdown.js";

export type { ConsumerBatch, ConsumerOptions, ConsumerRecord } from "@millrace/client-consumer";
export { isMillraceError, MillraceError } from "@millrace/protocol";
export type { LoopConsumer };

/** Options of a reader. */
export type ReaderOptions = Omit<MillraceOptions, "tls" | "tracing">;

const readerOptions = {
  ...clusterClientOptions,
  logger: optional(loggerRule),
  runtime: optional(clusterClientOptions.runtime),
} satisfies OptionTable<ReaderOptions>;

/** A client of one cluster that only reads. It uses the platform's own `WebSocket`. */
export class MillraceReader implements AsyncDisposable {
  readonly #cluster: ClusterClient;
  readonly #shutdown: Shutdown;
  readonly #keys: ClientKeys;

  /** @throws MillraceError `INVALID_ARGUMENT`, `INVALID_CONFIG_VALUE` */
  constructor(options: string | readonly string[] | ReaderOptions) {
    const isAddress = typeof options !== "object" || Array.isArray(options);
    const warnings: string[] = [];
    const {
      logger,
      runtime = createBrowserRuntime(),
      ...rest
    } = readOptions(
      isAddress ? { bootstrap: options } : options,
      readerOptions,
      clusterClientHabits,
      (message) => warnings.push(message),
    );
    this.#cluster = new ClusterClient({
      ...rest,
      // The cluster client must see whether the user has set it.
      requestTimeoutMs: Object(options).requestTimeoutMs,
      runtime: logger ? { ...runtime, logger: loggerOf(logger, runtime.clock) } : runtime,
    });
    const pending = new PendingWork(runtime.clock);
    this.#shutdown = new Shutdown(this.#cluster, pending);
    this.#keys = new ClientKeys({
      cluster: () => this.#shutdown.demandOpen(),
      shutdown: this.#shutdown,
      pending,
      aroundSend: undefined,
    });
    for (const warning of warnings) {
      warnerOf(this.#cluster.runtime.logger)(warning);
    }
  }

  /**
   * Creates a consumer for `for await` loops. It has every method of a `Consumer` except `run`.
   * @throws MillraceError `INVALID_CONFIG_VALUE`, `CLOSED`
   */
  consumer(options: ConsumerOptions): LoopConsumer {
    if (Object(options).mode !== undefined) {
      throw refusal('mode: a reader cannot work on a queue; use Millrace from "millrace"');
    }
    return this.#shutdown.openConsumer(
      (client) => new LoopConsumer({ ...copyOptions(options), client }),
    );
  }

  /**
   * Returns the log of one key, to read or follow it. The topic needs `key.index`.
   * @throws MillraceError `INVALID_ARGUMENT`
   */
  key(
    topic: string,
    key: string | Uint8Array,
  ): Pick<KeyLog, "topic" | "read" | "latest" | "watch"> {
    return new KeyLog(this.#keys, plainCodec(topic, key));
  }

  /** Closes the consumers, and then the connections. Calling it again is harmless. */
  async close(options: ReaderCloseOptions = {}): Promise<void> {
    await this.#shutdown.run(options);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
