// Applies the acknowledgements of Kafka's clients, which come alone or ride on a fetch. Those of
// one partition take effect together or not at all.

import type { RequestOf } from "@millrace/kafka-protocol";
import { MillraceError, queueActions } from "@millrace/protocol";
import type { KafkaCall } from "../../../../kafka/translation/handler.js";
import type { PartitionName } from "../../../../util/partition-map.js";
import type { QueueHolder } from "../../jobs/queue-holder.js";
import type { QueueWindow, Span } from "../../jobs/queue-window.js";
import type { QueueBroker } from "../../services.js";
import { whenStored } from "../workers/member-requests.js";
import { attachQueue } from "../workers/queue-poll.js";

type Topics = RequestOf<"shareAcknowledge">["topics"];
type Batch = Topics[number]["partitions"][number]["acknowledgementBatches"][number];

export interface PartitionAcknowledgements extends PartitionName {
  readonly batches: readonly Batch[];
}

export interface Acknowledged extends PartitionName {
  /** Resolves when they are durable, or with why they are not. */
  readonly error: Promise<unknown>;
}

/**
 * Kafka's type for an offset without a record. The other types have the numbers of `queueActions`.
 */
const GAP = 0;

export const partitionsOf = (topics: Topics): PartitionAcknowledgements[] =>
  topics.flatMap(({ partitions, topicId }) =>
    partitions.map(({ acknowledgementBatches: batches, partitionIndex: partition }) => ({
      topicId,
      partition,
      batches,
    })),
  );

/** Resolves when the acknowledgements have taken effect in memory. */
export function acknowledgeAll(
  broker: QueueBroker,
  request: {
    readonly holder: QueueHolder;
    readonly partitions: readonly PartitionAcknowledgements[];
    readonly mayRenew: boolean;
  },
  call: KafkaCall,
): Promise<Acknowledged[]> {
  const { holder, mayRenew, partitions } = request;
  const applied = partitions.map(async ({ batches, ...partitionName }) => {
    try {
      const changes = changesOf(batches, mayRenew);
      const queue = await attachQueue(broker, holder, partitionName, call);
      const window = queue.openWindow();
      const held = changes.flatMap((change) => heldParts(window, holder, change));
      for (const { action, ...span } of held) {
        queue.settle(span, holder, action === GAP ? queueActions.reject : action);
      }
      queue.wake();
      const isStored = held.every(({ action }) => action === queueActions.renew) && held.length > 0;
      const stored = isStored ? Promise.resolve() : whenStored(broker, queue);
      return { ...partitionName, error: stored.catch((error: unknown) => error) };
    } catch (error) {
      return { ...partitionName, error: Promise.resolve(error) };
    }
  });
  return Promise.all(applied);
}

type Change = Span & { readonly action: number };

/** @throws MillraceError `INVALID_REQUEST` */
function changesOf(batches: readonly Batch[], mayRenew: boolean): Change[] {
  const typeMax = mayRenew ? queueActions.renew : queueActions.reject;
  return batches.flatMap(
    ({ acknowledgeTypes: types, firstOffset: first, lastOffset: last }, index) => {
      const isInOrder = first <= last && first > (batches[index - 1]?.lastOffset ?? -1);
      const hasTypes = types.length === 1 || types.length === last - first + 1;
      if (!isInOrder || !hasTypes || types.some((type) => type < GAP || type > typeMax)) {
        throw new MillraceError(
          "INVALID_REQUEST",
          `the acknowledgement of offsets ${first} to ${last} is out of order, or its types do not fit`,
        );
      }
      return types.map((action, at) =>
        types.length === 1
          ? { first, last, action }
          : { first: first + at, last: first + at, action },
      );
    },
  );
}

/**
 * Splits a change at the borders of the window's ranges. Offsets before the queue's start are
 * finished, and are ignored as in Kafka.
 * @throws MillraceError `INVALID_RECORD_STATE` if the member does not hold a record
 */
function heldParts(
  window: QueueWindow<QueueHolder>,
  holder: QueueHolder,
  change: Change,
): Change[] {
  const parts: Change[] = [];
  for (let first = Math.max(change.first, window.start); first <= change.last;) {
    const range = window.find(first);
    if (range?.holder !== holder) {
      throw new MillraceError("INVALID_RECORD_STATE", `the member does not hold offset ${first}`);
    }
    const last = Math.min(range.last, change.last);
    parts.push({ first, last, action: change.action });
    first = last + 1;
  }
  return parts;
}
