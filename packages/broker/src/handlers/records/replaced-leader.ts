// A broker with a bad disk learns late of its successors, and its producers would wait for it.
// It therefore refuses their batches with an error after which they look for the leader.

import type { TopicId, WireErrorName } from "@millrace/protocol";
import type { Needs } from "../../broker-services.js";

export interface Refusal {
  readonly error: WireErrorName;
  readonly message: string;
}

/** Counts and returns the refusal of a batch whose partition may have another leader by now. */
export function refuseIfReplaced(
  { controller, figures, fitness }: Needs<"controller" | "figures" | "fitness">,
  { partition, topicId }: { readonly topicId: TopicId; readonly partition: number },
): Refusal | undefined {
  const { fault } = fitness;
  const state = fault && controller.image.topicsById.get(topicId)?.partitions[partition];
  if (state === undefined) {
    return undefined;
  }
  if (fault?.error === "STORAGE_FULL" && state.replicas.length > 1) {
    figures.refused("produce", "STORAGE_FULL");
    // After `STORAGE_FULL`, producers would wait for space at this broker.
    return {
      error: "KAFKA_STORAGE_ERROR",
      message: "the disk is full, and another replica may lead",
    };
  }
  if (!fitness.isFaultRecorded && state.isr.length > 1) {
    figures.refused("produce", "LEADER_NOT_AVAILABLE");
    return {
      error: "LEADER_NOT_AVAILABLE",
      message: `${fitness.whyUnfit}, so another replica may lead`,
    };
  }
  return undefined;
}
