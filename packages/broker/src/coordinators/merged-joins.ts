// Lets the partitions whose batches arrive together join their transaction with one command. The
// coordinator stores the whole list of partitions for each command, so separate commands would cost
// time that grows with the square of their number.

import { isMillraceError, type TopicId } from "@millrace/protocol";
import type { CommandOf } from "@millrace/transactions";
import { MergedCalls } from "../util/merged-calls.js";
import type { PartitionName } from "../util/partition-map.js";

export type JoiningProducer = Pick<CommandOf<"join">, "epoch" | "owner" | "producerId">;

type Submit = (command: CommandOf<"join">) => Promise<unknown>;

export class MergedJoins {
  readonly #submit: Submit;
  readonly #calls = new MergedCalls<PartitionName, unknown>();

  constructor(submit: Submit) {
    this.#submit = submit;
  }

  /** @throws MillraceError the coordinator's reason for refusing this partition */
  async join(producer: JoiningProducer, partition: PartitionName): Promise<void> {
    const key = `${producer.producerId} ${producer.epoch} ${producer.owner}`;
    const { items, result } = this.#calls.add(key, partition, (partitions) =>
      this.#submit(commandOf(producer, partitions)),
    );
    try {
      await result;
    } catch (error) {
      // A Kafka client may have announced only some of the partitions, so each needs its own answer.
      const mayConcernOthers = isMillraceError(error) && error.code === "INVALID_TXN_STATE";
      if (!mayConcernOthers || items.length === 1) {
        throw error;
      }
      await this.#submit(commandOf(producer, [partition]));
    }
  }
}

function commandOf(producer: JoiningProducer, names: readonly PartitionName[]): CommandOf<"join"> {
  const byTopic = new Map<TopicId, Set<number>>();
  for (const { partition, topicId } of names) {
    byTopic.set(topicId, (byTopic.get(topicId) ?? new Set<number>()).add(partition));
  }
  const partitions = [...byTopic].map(([topicId, set]) => ({ topicId, partitions: [...set] }));
  return { kind: "join", ...producer, partitions };
}
