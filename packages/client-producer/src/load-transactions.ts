// The code of transactions is loaded at the first one, because most pages do not need it.

import type { Duration } from "@millrace/client-core";
import type { ClusterPort } from "./cluster-port.js";
import type { GroupReader, GroupResults } from "./transactions/group-results.js";
import type { AroundSend } from "./transactions/held-records.js";
import type {
  KeyedTransaction,
  TransactionOptions,
  Transactions,
} from "./transactions/transactions.js";

/** Stands in for `Transactions`, whose code is loaded at its first use. */
export class LateTransactions {
  readonly #loaded: Promise<Transactions>;

  constructor(client: ClusterPort, aroundSend?: AroundSend) {
    this.#loaded = import("./transactions/index.js").then(
      (module) => new module.Transactions(client, aroundSend),
    );
  }

  async run<T>(
    callback: (transaction: KeyedTransaction) => T | Promise<T>,
    options?: TransactionOptions<Duration>,
  ): Promise<T> {
    return await (await this.#loaded).run(callback, options);
  }

  async close(options: { readonly timeoutMs?: number | undefined }): Promise<void> {
    await (await this.#loaded).close(options);
  }
}

/** For the transactional runs of a group's member. */
export async function loadResults(
  client: ClusterPort,
  reader: GroupReader,
  aroundSend?: AroundSend,
): Promise<GroupResults> {
  const module = await import("./transactions/index.js");
  return new module.GroupResults(client, reader, aroundSend);
}
