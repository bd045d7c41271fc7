// The partitions that went on without a broker, as far as that broker's own metadata log tells.

import type { NodeId } from "@millrace/protocol";
import type { MetadataImage } from "../image/metadata-image.js";
import type { MetadataRecord } from "../image/metadata-record.js";

export type AbsenceTest = (topicId: string, partition: number) => boolean;

/**
 * Finds the partitions whose ISR has dropped the broker, other than for its orderly stop.
 * @param records those that follow the image in the log, committed or not
 */
export function unplannedAbsences(
  nodeId: NodeId,
  image: MetadataImage,
  records: readonly MetadataRecord[],
): AbsenceTest {
  /** Of the partitions that lack the broker: whether it left them in an orderly stop. */
  const isPlanned = new Map<string, boolean>();
  let isStopping = image.brokers.get(nodeId)?.isShuttingDown === true;
  const note = (key: string, isr: readonly NodeId[]): void => {
    if (isr.includes(nodeId)) {
      isPlanned.delete(key);
    } else if (!isPlanned.has(key)) {
      isPlanned.set(key, isStopping);
    }
  };
  for (const { partitions, topicId } of image.topicsById.values()) {
    for (const { isr, partition } of partitions.filter((it) => it.replicas.includes(nodeId))) {
      note(`${topicId} ${partition}`, isr);
    }
  }
  for (const { body, kind } of records) {
    if (kind === "partitionChange") {
      note(`${body.topicId} ${body.partition}`, body.isr);
    } else if (kind === "registerBroker" && body.nodeId === nodeId) {
      isStopping = false;
    } else if (kind === "brokerRegistrationChange" && body.nodeId === nodeId) {
      isStopping ||= body.isShuttingDown;
    }
  }
  return (topicId, partition) => isPlanned.get(`${topicId} ${partition}`) === false;
}
