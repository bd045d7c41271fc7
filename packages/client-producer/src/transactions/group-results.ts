// The output of a consumer group's members, which is committed together with their offsets.

import { refusal } from "@millrace/client-core";
import type { ClusterPort } from "../cluster-port.js";
import { type AroundSend, HeldRecords } from "./held-records.js";
import { type GroupOffsets, TO_FIT } from "./store-options.js";
import { TransactionStore } from "./transaction-store.js";

/** The brokers roll back a transaction that makes no progress for this long. */
const TIMEOUT_MS = 10_000;

/** The consumer whose results these are. */
export interface GroupReader {
  readonly groupId: string | undefined;
  readonly autoCommit: boolean | undefined;
  readonly isolation: string;
}

export class GroupResults {
  readonly #client: ClusterPort;
  readonly #store: TransactionStore;
  readonly #aroundSend: AroundSend | undefined;

  /**
   * @throws MillraceError `INVALID_CONFIG_VALUE` when the consumer's runs cannot be transactional
   */
  constructor(
    client: ClusterPort,
    { autoCommit, groupId, isolation }: GroupReader,
    aroundSend?: AroundSend,
  ) {
    const problem =
      groupId === undefined
        ? 'results are committed with the position of a group; give the consumer group: "..."'
        : autoCommit === false
          ? "the run commits automatically; leave out autoCommit: false"
          : isolation === "uncommitted"
            ? 'what was read may be rolled back; leave out isolation: "uncommitted"'
            : undefined;
    if (groupId === undefined || problem !== undefined) {
      throw refusal(`transactional: ${problem}`);
    }
    this.#client = client;
    this.#aroundSend = aroundSend;
    this.#store = new TransactionStore(client, groupId);
  }

  /** When the upload of a slow commit last advanced, by the monotonic clock. */
  get progressAtMs(): number {
    return this.#store.progressAtMs;
  }

  /**
   * Runs `work`, and returns its output unless it threw.
   * @throws what `work` throws; MillraceError why that can never be stored: no such topic, no such
   *   partition, too large
   */
  async collect(
    work: (send: HeldRecords["send"], cancel: HeldRecords["cancel"]) => unknown,
    { isDeadLetter = false } = {},
  ): Promise<HeldRecords> {
    const around = this.#aroundSend;
    const held = new HeldRecords(
      this.#client.runtime,
      around && ((record, send) => around(record, send, isDeadLetter)),
    );
    try {
      await work(held.send, held.cancel);
    } finally {
      held.end();
    }
    if (held.records.length > 0) {
      await held.whenWrapped();
      await this.#store.check(held.records, this.#times());
    }
    return held;
  }

  /**
   * Stores all results and the group's offsets, or nothing. Goes on until it is known which.
   * @throws MillraceError as `Transactions.run`; `FENCED_MEMBER_EPOCH`, `UNKNOWN_MEMBER_ID`:
   *   another member has the partitions
   */
  async commit(results: readonly HeldRecords[], offsets: GroupOffsets): Promise<void> {
    const writes = results.map((each) => each.records);
    const result = await this.#store.store(writes, { ...this.#times(), offsets });
    if ("error" in result) {
      throw result.error;
    }
  }

  /** The consumer itself tries again. */
  #times() {
    const { clock } = this.#client.runtime;
    return {
      ...TO_FIT,
      timeoutMs: TIMEOUT_MS,
      isIdleTimeout: true,
      giveUpAtMs: clock.monotonicMs() + TIMEOUT_MS,
    };
  }
}
