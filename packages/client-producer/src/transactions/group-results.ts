// The output of a consumer group's members, which is committed together with their offsets.

import { refusal } from "@millrace/client-core";
import type { MillraceError } from "@millrace/protocol";
import type { CompressionCodec } from "@millrace/runtime";
import type { ClusterPort } from "../cluster-port.js";
import { codecOf } from "../intake/compression-option.js";
import { halvesOfSuspects, type Refusal } from "./blame.js";
import { type AroundSend, HeldRecords } from "./held-records.js";
import { WrittenKeys } from "./key-appends.js";
import { type GroupOffsets, type StoreOptions, TO_FIT } from "./store-options.js";
import { type StoreResult, TransactionStore } from "./transaction-store.js";

/** The brokers roll back a transaction that makes no progress for this long. */
const TIMEOUT_MS = 10_000;

/** The consumer whose results these are. */
export interface GroupReader {
  readonly groupId: string | undefined;
  readonly autoCommit: boolean | undefined;
  readonly isolation: string;
  /** The run's option, which has not been checked. */
  readonly compression?: unknown;
}

/**
 * The results that have kept a commit from being stored, each with the broker's refusal.
 * - `duplicate`: all its append ids are stored already.
 * - `later`: it appends to a key that an earlier result writes, so it needs the next commit.
 */
export type OutputRefusals = Map<HeldRecords, MillraceError | "duplicate" | "later">;

export class GroupResults {
  readonly #client: ClusterPort;
  readonly #compression: CompressionCodec;
  readonly #store: TransactionStore;
  readonly #aroundSend: AroundSend | undefined;

  /**
   * @throws MillraceError `INVALID_CONFIG_VALUE` when the consumer's runs cannot be transactional
   */
  constructor(
    client: ClusterPort,
    { autoCommit, compression, groupId, isolation }: GroupReader,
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
    this.#compression = codecOf(compression, client.runtime.compute);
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
    work: (
      send: HeldRecords["send"],
      cancel: HeldRecords["cancel"],
      append: HeldRecords["append"],
    ) => unknown,
    { isDeadLetter = false } = {},
  ): Promise<HeldRecords> {
    const around = this.#aroundSend;
    const held = new HeldRecords(
      this.#client.runtime,
      around && ((record, send) => around(record, send, isDeadLetter)),
    );
    try {
      await work(held.send, held.cancel, held.append);
    } finally {
      held.end();
    }
    if (held.records.length > 0) {
      await held.whenWrapped();
      await this.#store.check(held.records, this.#options());
    }
    return held;
  }

  /**
   * Stores all results and the group's offsets, or nothing. Goes on until it is known which.
   * @throws MillraceError as `Transactions.run`; `FENCED_MEMBER_EPOCH`, `UNKNOWN_MEMBER_ID`:
   *   another member has the partitions
   */
  async commit(results: readonly HeldRecords[], offsets: GroupOffsets): Promise<void> {
    const result = await this.#storeAll(results, { offsets });
    if ("error" in result) {
      throw result.error;
    }
  }

  /** As `commit`, but resolves to the results that are in the way. With any of them, nothing is stored. */
  async tryCommit(results: readonly HeldRecords[], offsets: GroupOffsets): Promise<OutputRefusals> {
    const refusals: OutputRefusals = new Map();
    const keys = new WrittenKeys();
    for (const held of results.some(({ hasAppends }) => hasAppends) ? results : []) {
      if (!keys.admit(held.records) && held.hasAppends) {
        refusals.set(held, "later");
      }
    }
    if (refusals.size > 0) {
      return refusals;
    }
    const result = await this.#storeAll(results, { offsets });
    if ("error" in result) {
      await this.#trace(results, result, refusals);
      if (refusals.size === 0) {
        throw result.error;
      }
    }
    return refusals;
  }

  /** A leader refuses a batch as a whole, so the suspects are tried in halves, which are rolled back. */
  async #trace(
    results: readonly HeldRecords[],
    { blames }: Refusal,
    refusals: OutputRefusals,
  ): Promise<void> {
    for (const [index, blame] of blames.entries()) {
      if (blame.kind === "duplicate" || blame.kind === "refused") {
        refusals.set(
          results[index] as HeldRecords,
          blame.kind === "refused" ? blame.error : blame.kind,
        );
      }
    }
    for (const half of halvesOfSuspects(results, blames).filter(({ length }) => length > 0)) {
      const trial = await this.#storeAll(half, { isTrial: true });
      if ("error" in trial) {
        await this.#trace(half, trial, refusals);
      }
    }
  }

  #storeAll(
    results: readonly HeldRecords[],
    end: Pick<StoreOptions, "isTrial" | "offsets">,
  ): Promise<StoreResult> {
    return this.#store.store(
      results.map((each) => each.records),
      { ...this.#options(), ...end },
    );
  }

  /** The consumer itself tries again. */
  #options() {
    const { clock } = this.#client.runtime;
    return {
      ...TO_FIT,
      compression: this.#compression,
      timeoutMs: TIMEOUT_MS,
      isIdleTimeout: true,
      giveUpAtMs: clock.monotonicMs() + TIMEOUT_MS,
    };
  }
}

/** Creates the store for the transactional runs of a group's member. */
export async function loadResults(
  client: ClusterPort,
  reader: GroupReader,
  aroundSend?: AroundSend,
): Promise<GroupResults> {
  return await Promise.resolve(new GroupResults(client, reader, aroundSend));
}
