// Commits the output, the state changes and the positions of a process's tasks in one transaction.

import type { ClusterClient } from "@millrace/client-core";
import { describeError } from "@millrace/client-core";
import { type StoredPartition, TO_FIT, TransactionStore } from "@millrace/client-producer";
import { isMillraceError } from "@millrace/protocol";
import type { AbortSignalLike } from "@millrace/runtime";
import type { OwnedTask, TaskCommit } from "./owned-task.js";
import { persist } from "./persist.js";

/** The brokers abort a transaction that makes no progress for this long. */
const TIMEOUT_MS = 10_000;
const FENCED = ["FENCED_MEMBER_EPOCH", "UNKNOWN_MEMBER_ID", "UNKNOWN_TOPIC_ID"];

/** A failure that is not fenced has an unknown outcome. */
type Outcome =
  | { readonly stored: readonly StoredPartition[] }
  | { readonly isFenced: boolean; readonly reason: string };

export interface CommitterOptions {
  readonly client: ClusterClient;
  readonly groupId: string;
  /** Ends the attempts of a commit. */
  readonly signal: AbortSignalLike;
  /** Closes a task whose work is not known to be committed. A restore finds the true state. */
  abandon(task: OwnedTask): void;
}

export class Committer {
  readonly #options: CommitterOptions;
  readonly #transactions: TransactionStore;

  constructor(options: CommitterOptions) {
    this.#options = options;
    this.#transactions = new TransactionStore(options.client, options.groupId);
  }

  /**
   * Resolves when each task's work is committed, or the task is closed. An aborted transaction is
   * sent again with the same content.
   * @throws MillraceError for work that can never be committed; the errors of the stores
   */
  async commit(commits: readonly TaskCommit[]): Promise<void> {
    const { abandon, client, groupId, signal } = this.#options;
    const open = (): TaskCommit[] => commits.filter(({ owner }) => !owner.isClosed);
    const operation = `committing ${groupId}`;
    const outcome = await persist(client.runtime, { operation, signal }, () =>
      this.#attempt(open()),
    );
    if ("stored" in outcome) {
      for (const { onCommitted } of open()) {
        onCommitted(outcome.stored);
      }
    } else if (outcome.isFenced && open().length > 1) {
      // The error does not name the task that has moved.
      for (const commit of open()) {
        await this.commit([commit]);
      }
    } else {
      for (const { owner } of open()) {
        const fields = { application: groupId, partition: owner.partition, error: outcome.reason };
        client.runtime.logger.warn(fields, "a commit failed; the task is restored by its owner");
        abandon(owner);
      }
    }
  }

  /** Throws only when the transaction is certainly not committed, or the client is closed. */
  async #attempt(commits: readonly TaskCommit[]): Promise<Outcome> {
    const { client, groupId } = this.#options;
    const memberId = commits[0]?.owner.memberId;
    if (memberId === undefined) {
      return { stored: [] };
    }
    const writes = commits.map((each) => each.records);
    try {
      const result = await this.#transactions.store(writes, {
        ...TO_FIT,
        timeoutMs: TIMEOUT_MS,
        isIdleTimeout: true,
        giveUpAtMs: client.runtime.clock.monotonicMs() + TIMEOUT_MS,
        offsets: { groupId, memberId, partitions: commits.flatMap(({ offsets }) => offsets) },
      });
      if ("error" in result) {
        throw result.error;
      }
      return result;
    } catch (error) {
      if (!isMillraceError(error) || error.code === "CLOSED") {
        throw error;
      }
      const isDefinite = error.details["definite"] !== false;
      const isFenced = isDefinite && FENCED.includes(error.code);
      if (isDefinite && !isFenced) {
        throw error;
      }
      return { isFenced, reason: describeError(error) };
    }
  }
}
