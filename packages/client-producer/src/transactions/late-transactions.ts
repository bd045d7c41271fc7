import type { ClusterPort } from "../cluster-port.js";
import type { AroundSend } from "./held-records.js";
import { type KeyedTransaction, type TransactionOptions, Transactions } from "./transactions.js";

/** `Transactions` whose callbacks start only after `run` has returned. */
export class LateTransactions {
  readonly #loaded: Promise<Transactions>;

  constructor(client: ClusterPort, aroundSend?: AroundSend) {
    this.#loaded = Promise.resolve(new Transactions(client, aroundSend));
  }

  async run<T>(
    callback: (transaction: KeyedTransaction) => T | Promise<T>,
    options?: TransactionOptions,
  ): Promise<T> {
    return await (await this.#loaded).run(callback, options);
  }

  async close(options: { readonly timeoutMs?: number | undefined }): Promise<void> {
    await (await this.#loaded).close(options);
  }
}
