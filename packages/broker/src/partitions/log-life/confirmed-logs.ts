// The metadata knows which replicas have a log. If one is missing at a start, it was lost, and the
// replica must not pass for one that has everything.

import type { ClusterMetadata, PartitionsOfTopic } from "@millrace/controller";
import { readBarrier } from "@millrace/controller";
import type { StallMonitor } from "@millrace/runtime";
import type { Partition } from "../partition.js";

const CONFIRMING = { operation: "confirming new logs to the controller" };

type Hosted = (topicId: string, partition: number) => Partition | undefined;

/** An unclean election prefers the confirmed logs, so a quarantined one waits until it is emptied. */
const isSound = (partition: Partition | undefined): boolean =>
  partition?.mayBeStale === false && partition.log.damage === undefined;

export class ConfirmedLogs {
  readonly #controller: ClusterMetadata;
  readonly #stalls: StallMonitor | undefined;
  readonly #hosted: Hosted;
  readonly #stopListening: () => void;
  #isConfirming = false;
  /** Other logs may have come meanwhile. */
  #isDueAgain = false;

  constructor(controller: ClusterMetadata, stalls: StallMonitor | undefined, hosted: Hosted) {
    this.#controller = controller;
    this.#stalls = stalls;
    this.#hosted = hosted;
    // New topics wait for that. A command that the former controller left unanswered may never have
    // been written.
    this.#stopListening = controller.onController(() => this.confirm());
  }

  close(): void {
    this.#stopListening();
  }

  /**
   * Names the logs that the metadata does not know yet. To be called again: what fails is tried
   * then, or with the next controller.
   */
  confirm(): void {
    const { nodeId, image } = this.#controller;
    const brokerEpoch = image.brokers.get(nodeId)?.brokerEpoch;
    if (this.#isConfirming) {
      this.#isDueAgain = true;
      return;
    }
    // A node that is alone writes nothing that the release before it does not know.
    if (image.brokers.size < 2 || brokerEpoch === undefined) {
      return;
    }
    const topics = [...this.#unconfirmed()];
    if (topics.length === 0) {
      this.#stalls?.resolved(CONFIRMING);
      return;
    }
    this.#isConfirming = true;
    this.#submit(topics, brokerEpoch)
      .catch((error: unknown) => this.#stalls?.retrying(CONFIRMING, error))
      .finally(() => {
        this.#isConfirming = false;
        if (this.#isDueAgain) {
          this.#isDueAgain = false;
          this.confirm();
        }
      });
  }

  /** A log with records may have been taken away and given back, which only current metadata shows. */
  async #submit(known: readonly PartitionsOfTopic[], brokerEpoch: number): Promise<void> {
    const controller = this.#controller;
    const hasRecords = known.some(({ partitions, topicId }) =>
      partitions.some((number) => (this.#hosted(topicId, number)?.log.logEndOffset ?? 0) > 0),
    );
    if (hasRecords) {
      await readBarrier(controller);
    }
    const topics = hasRecords ? [...this.#unconfirmed()] : known;
    if (topics.length > 0) {
      await controller.submit("confirmLogs", { nodeId: controller.nodeId, brokerEpoch, topics });
    }
  }

  *#unconfirmed(): Generator<PartitionsOfTopic, void, undefined> {
    const { nodeId, image } = this.#controller;
    for (const { topicId, partitions: all } of image.topicsById.values()) {
      const partitions = all
        .filter(
          ({ partition, replicas, replicasWithLog }) =>
            replicas.includes(nodeId) &&
            !replicasWithLog.includes(nodeId) &&
            isSound(this.#hosted(topicId, partition)),
        )
        .map(({ partition }) => partition);
      if (partitions.length > 0) {
        yield { topicId, partitions };
      }
    }
  }
}
