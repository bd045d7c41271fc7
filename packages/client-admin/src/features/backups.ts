// Backups in object storage: their state, and a backup on demand.

import { optional, trueOrFalse } from "@millrace/client-core";
import { MillraceError, type ResponseOf } from "@millrace/protocol";
import { callOptions } from "../arguments.js";
import { type AdminContext, askAny, type CallOptions, forEachStep } from "../calls/call.js";
import { readCallOptions } from "../calls/call-options.js";

/** The state of a cluster's backups. */
export interface BackupStatus {
  /** The broker's `remote.storage.url`; null if backups are off. */
  readonly url: string | null;
  /** The last complete backup has everything acknowledged before this time; null: none. */
  readonly timeMs: number | null;
  /** Why the last attempt failed or is incomplete; null if it succeeded. */
  readonly problem: string | null;
}

/** The options of `backups.create`. `timeoutMs` limits each request, and `signal` the wait. */
export interface CreateBackupOptions extends CallOptions {
  /** Uploads all records again, which replaces damaged objects. Default false. */
  readonly full?: boolean | undefined;
}

const POLL_MS = 200;

const createOptions = { ...callOptions, full: optional(trueOrFalse) };

const statusOf = ({ completeMs, problem, url }: ResponseOf<"describeBackups">): BackupStatus => ({
  url,
  timeMs: completeMs < 0 ? null : completeMs,
  problem,
});

/** Manages the backups of a cluster whose brokers have `remote.storage.url`. */
export class BackupAdmin {
  readonly #context: () => AdminContext;

  constructor(context: () => AdminContext) {
    this.#context = context;
  }

  /** Returns the state of the backups. */
  async status(options: CallOptions = {}): Promise<BackupStatus> {
    const context = this.#context();
    const given = readCallOptions(context, options, callOptions);
    return statusOf(await askAny(context, "describeBackups", {}, given));
  }

  /**
   * Resolves when a backup has everything that was acknowledged before the call.
   * @throws MillraceError `INVALID_CONFIG` if backups are off, `KAFKA_STORAGE_ERROR` if the backup
   *   failed or is incomplete
   */
  async create(options: CreateBackupOptions = {}): Promise<BackupStatus> {
    const context = this.#context();
    const given = readCallOptions(context, options, createOptions);
    const limits = forEachStep(given);
    const { request } = await askAny(
      context,
      "startBackup",
      { isFull: given.full ?? false },
      limits,
    );
    let state = await askAny(context, "describeBackups", {}, limits);
    while (state.served < request) {
      // The next request reports an aborted signal.
      await context.client.runtime.clock.sleep(POLL_MS);
      state = await askAny(context, "describeBackups", {}, limits);
    }
    if (state.problem !== null) {
      throw new MillraceError("KAFKA_STORAGE_ERROR", `the backup failed: ${state.problem}`);
    }
    return statusOf(state);
  }
}
