// The appends of one connection. They take effect in the order sent, though compressed batches are
// validated first (`CompressedContents`); what other connections send does not wait for that.

import { Mutex } from "@millrace/runtime";
import { hostOf } from "../../security/host.js";

/** The connection on which the appends arrive. */
export interface SendingConnection {
  readonly isOpen: boolean;
  readonly remoteAddress: string;
  readonly credentials: { readonly user: { readonly loginName: string } | undefined };
}

export class Sender {
  readonly #connection: SendingConnection | undefined;
  readonly #mutex = new Mutex();

  /** `connection`: absent, when the broker itself writes. */
  constructor(connection?: SendingConnection) {
    this.#connection = connection;
  }

  /** True when the outcome of its appends can no longer be delivered. */
  get isGone(): boolean {
    return this.#connection?.isOpen === false;
  }

  /** The same for all connections with one login from one address. */
  get client(): string {
    const { credentials, remoteAddress = "" } = this.#connection ?? {};
    return `${hostOf(remoteAddress)} ${credentials?.user?.loginName ?? ""}`;
  }

  /** An append waits for a look into its batch: later ones have to wait behind it. */
  get isWaiting(): boolean {
    return this.#mutex.isTaken;
  }

  /** Runs `append` when all before it are done. */
  queue<T>(append: () => T | Promise<T>): Promise<T> {
    return this.#mutex.run(append);
  }
}
