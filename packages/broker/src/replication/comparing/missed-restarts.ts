// A broker that restarts may have lost records, and may then lead. So a log is compared before it is
// truncated, if another replica has restarted since the log's last append. That outlasts a restart of
// this broker, because its disk stores another's run only when no log needs the comparison any more.

import type { ClusterMetadata, PartitionImage } from "@millrace/controller";
import type { LeaderEpoch, NodeId, Offset } from "@millrace/protocol";
import type { Logger } from "@millrace/runtime";
import { SharedRun } from "@millrace/runtime";
import type { Log, LogManager } from "@millrace/storage";
import { type CheckedRestartsFile, runLines } from "./checked-restarts-file.js";

export interface MissedRestartsOptions {
  readonly controller: ClusterMetadata;
  readonly logs: Pick<LogManager, "logs">;
  readonly file: CheckedRestartsFile;
  readonly logger: Logger;
  /** Whether the metadata knows this run, so that it names this broker only where it leads now. */
  readonly isRegistered: () => boolean;
}

export class MissedRestarts {
  readonly #options: MissedRestartsOptions;
  readonly #unsubscribe: () => void;
  /** Each log's end at the last restart of another replica. */
  readonly #ends = new WeakMap<Log, Offset>();
  /** Each log's end at this broker's start, until it agrees with a leader's. */
  readonly #unproven = new WeakMap<Log, Offset>();
  /** The last leader epoch in which each log agreed with its leader's. */
  readonly #agreedEpochs = new WeakMap<Log, LeaderEpoch>();
  /** The logs for which the file waits. */
  readonly #unchecked = new Set<Log>();
  readonly #storing = new SharedRun(() => this.#storeOnce());
  #stored: Promise<void> = Promise.resolve();
  #isFileBehind = true;
  #isClosed = false;

  constructor(options: MissedRestartsOptions) {
    const { controller, file, logs } = options;
    this.#options = options;
    const runs = [...runLines(controller.image, controller.nodeId)];
    this.#note(runs.filter(([, line]) => !file.has(line)).map(([nodeId]) => nodeId));
    for (const log of logs.logs()) {
      this.#unproven.set(log, log.logEndOffset);
    }
    this.#unsubscribe = controller.subscribe((records) => {
      const registered = records.filter((record) => record.kind === "registerBroker");
      this.#note(registered.map(({ body }) => body.nodeId));
      this.#store();
    });
    this.#store();
  }

  has(log: Log): boolean {
    return (this.#ends.get(log) ?? -1) >= log.logEndOffset;
  }

  /** The metadata may have been set back while this broker was down. That holds after every start. */
  needsProof(log: Log): boolean {
    return (this.#unproven.get(log) ?? -1) >= log.logEndOffset;
  }

  /** Whether the record was in the log at this broker's start, and no leader has agreed with the log since. */
  wasOnDisk(log: Log, offset: Offset): boolean {
    return offset < (this.#unproven.get(log) ?? -1);
  }

  /** The leader has other records under the same epoch, which only a restart explains. */
  differs(log: Log): void {
    this.#ends.set(log, log.logEndOffset);
  }

  /** The log is the beginning of its leader's. */
  agreed(log: Log, leaderEpoch: LeaderEpoch): void {
    this.#ends.delete(log);
    this.#unproven.delete(log);
    this.#agreedEpochs.set(log, leaderEpoch);
    this.#store();
  }

  /** Stops following the metadata, and waits for a write that has begun. Never rejects. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#unsubscribe();
    return this.#stored;
  }

  /** Notes the logs with records that have a replica on one of these brokers. */
  #note(nodeIds: readonly NodeId[]): void {
    const { controller, logs } = this.#options;
    const others = nodeIds.filter((other) => other !== controller.nodeId);
    const isConcerned = (log: Log): boolean =>
      log.logEndOffset > log.logStartOffset &&
      this.#stateOf(log)?.replicas.some((other) => others.includes(other)) === true;
    for (const log of others.length === 0 ? [] : logs.logs().filter(isConcerned)) {
      this.#ends.set(log, log.logEndOffset);
      this.#unchecked.add(log);
    }
    this.#isFileBehind ||= others.length > 0;
  }

  #stateOf({ partition, topicId }: Log): PartitionImage | undefined {
    return this.#options.controller.image.topicsById.get(topicId)?.partitions[partition];
  }

  /** A restarted replica keeps its report until a leader has checked it. */
  #isChecked(log: Log): boolean {
    const { nodeId } = this.#options.controller;
    const state = this.#stateOf(log);
    if (state === undefined || !state.replicas.includes(nodeId)) {
      return true;
    }
    const hasAgreed = state.leader === nodeId || this.#agreedEpochs.get(log) === state.leaderEpoch;
    return hasAgreed && (state.reportedLogs ?? []).length === 0;
  }

  #store(): void {
    if (!this.#isFileBehind || !this.#options.isRegistered()) {
      return;
    }
    for (const log of this.#unchecked) {
      if (!this.#isChecked(log)) {
        return;
      }
      this.#unchecked.delete(log);
    }
    this.#isFileBehind = false;
    this.#stored = this.#storing.run();
  }

  async #storeOnce(): Promise<void> {
    const { controller, file, logger } = this.#options;
    if (this.#isFileBehind || this.#isClosed) {
      return;
    }
    const lines = [...runLines(controller.image, controller.nodeId).values()];
    await file.store(lines).catch((error: unknown) => {
      logger.warn({ error }, "the checked restarts were not stored, so a start checks them again");
    });
  }
}
