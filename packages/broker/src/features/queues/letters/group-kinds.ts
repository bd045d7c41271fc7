// Tells the letters of queues from those of plain groups.

import { deadLetterTopicOf, type Letter } from "@millrace/protocol";
import { type GroupKind, groupKindOf } from "../answers/peers/group-kind.js";
import type { LetterTopic } from "./letter-topic.js";

export class GroupKinds {
  readonly #topic: LetterTopic;
  readonly #kinds = new Map<string | null, GroupKind>([[null, "gone"]]);

  constructor(topic: LetterTopic) {
    this.#topic = topic;
  }

  async lookUp(letters: readonly Letter[]): Promise<void> {
    for (const { group } of letters) {
      if (group !== null && !this.#kinds.has(group)) {
        this.#kinds.set(group, await groupKindOf(this.#topic.broker, group));
      }
    }
  }

  /** For a group that was not looked up, only the names that `defineQueue` gives show a queue. */
  of(letter: Letter): GroupKind {
    return this.#kinds.get(letter.group) ?? (this.#hasNamesOfQueue(letter) ? "queue" : "group");
  }

  isJob(letter: Letter): boolean {
    const kind = this.of(letter);
    return kind === "gone" ? this.#hasNamesOfQueue(letter) : kind === "queue";
  }

  #hasNamesOfQueue({ group, origin }: Letter): boolean {
    return group === origin?.topic && this.#topic.image.name === deadLetterTopicOf(group);
  }
}
