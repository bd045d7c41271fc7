// Reads a leader's response to a batch, for producers and for transactions.

import { errorFromItem } from "@millrace/client-core";
import { decodeDuplicates, errorName, MillraceError, type ResponseOf } from "@millrace/protocol";
import { BrokerWarnings } from "../batches/broker-warnings.js";
import type { ClusterPort } from "../cluster-port.js";
import type { BatchAcknowledgement } from "../producer-record.js";

type Target = Pick<ResponseOf<"produce">["partitions"][number], "partition" | "topicId">;

export class ProduceResponses {
  readonly #client: ClusterPort;
  readonly #warnings = new BrokerWarnings();

  constructor(client: ClusterPort) {
    this.#client = client;
  }

  /** Returns the outcome of the request's batch at `index`. It also adopts a new leader, and logs a warning. */
  read(
    { partitions }: ResponseOf<"produce">,
    requested: readonly Target[],
    index: number,
  ): BatchAcknowledgement | MillraceError {
    const { partition, topicId } = requested[index] as Target;
    const matches = (each: Target | undefined): boolean =>
      each?.topicId === topicId && each.partition === partition;
    const entry = matches(partitions[index]) ? partitions[index] : partitions.find(matches);
    if (entry === undefined) {
      const message = "the broker's response does not mention the partition";
      return new MillraceError("PROTOCOL_VIOLATION", message);
    }
    const { baseOffset, currentLeader, errorCode, fsynced, logAppendTime, replicas } = entry;
    if (currentLeader !== null) {
      this.#client.metadata.learnLeader(topicId, partition, currentLeader);
    }
    if (errorCode !== 0) {
      // With this error the broker has the batch, but no longer knows where.
      return errorName(errorCode) === "DUPLICATE_SEQUENCE_NUMBER"
        ? { baseOffset: -1, logAppendTime: -1, replicas, fsynced }
        : errorFromItem(entry);
    }
    if (entry.errorMessage !== null) {
      this.#warnings.log(this.#client.runtime.logger, [entry]);
    }
    const duplicates = entry.duplicates ? decodeDuplicates(entry.duplicates) : undefined;
    return { baseOffset, logAppendTime, replicas, fsynced, duplicates };
  }
}
