// A broker that restarts may have lost records, and may then lead. So a log is compared before it is
// truncated, if another replica has restarted since the log's last append.

import type { ClusterMetadata } from "@millrace/controller";
import type { NodeId, Offset } from "@millrace/protocol";
import type { Log, LogManager } from "@millrace/storage";

export class MissedRestarts {
  /** Stops following the metadata. */
  readonly close: () => void;
  readonly #controller: ClusterMetadata;
  readonly #logs: Pick<LogManager, "logs">;
  /** Each log's end at the last restart of another replica. */
  readonly #ends = new WeakMap<Log, Offset>();
  /** Each log's end at this broker's start, until it agrees with a leader's. */
  readonly #unproven = new WeakMap<Log, Offset>();

  constructor(controller: ClusterMetadata, logs: Pick<LogManager, "logs">) {
    const { brokerEpochsAtStart, image } = controller;
    this.#controller = controller;
    this.#logs = logs;
    const restarted = [...image.brokers.values()].filter(
      ({ brokerEpoch, nodeId }) => brokerEpoch !== brokerEpochsAtStart?.get(nodeId),
    );
    this.#note(restarted.map(({ nodeId }) => nodeId));
    for (const log of logs.logs()) {
      this.#unproven.set(log, log.logEndOffset);
    }
    this.close = controller.subscribe((records) => {
      const registered = records.filter((record) => record.kind === "registerBroker");
      this.#note(registered.map(({ body }) => body.nodeId));
    });
  }

  has(log: Log): boolean {
    return (this.#ends.get(log) ?? -1) >= log.logEndOffset;
  }

  /** Also counts a restart that an earlier run of this broker may have stored, and not acted on. */
  mayHave(log: Log): boolean {
    const wasAbsent = this.#controller.wasAbsentAtStart?.(log.topicId, log.partition) === true;
    return this.has(log) || (wasAbsent && this.#unproven.has(log));
  }

  /**
   * The metadata may have been set back while this broker was down. That holds after every start,
   * because an earlier one may have stored the other's restart, and ended before it compared the log.
   */
  needsProof(log: Log): boolean {
    return (this.#unproven.get(log) ?? -1) >= log.logEndOffset;
  }

  /** The leader has other records under the same epoch, which only a restart explains. */
  differs(log: Log): void {
    this.#ends.set(log, log.logEndOffset);
  }

  /** The log is the beginning of its leader's. */
  agreed(log: Log): void {
    this.#ends.delete(log);
    this.#unproven.delete(log);
  }

  /** Notes the logs with records that have a replica on one of these brokers. */
  #note(nodeIds: readonly NodeId[]): void {
    const { image, nodeId } = this.#controller;
    const others = nodeIds.filter((other) => other !== nodeId);
    const isConcerned = ({ logEndOffset, logStartOffset, partition, topicId }: Log): boolean => {
      const replicas = image.topicsById.get(topicId)?.partitions[partition]?.replicas ?? [];
      return logEndOffset > logStartOffset && replicas.some((other) => others.includes(other));
    };
    const logs = others.length === 0 ? [] : this.#logs.logs().filter(isConcerned);
    for (const log of logs) {
      this.#ends.set(log, log.logEndOffset);
    }
  }
}
