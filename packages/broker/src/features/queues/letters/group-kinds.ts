// Tells the letters of queues from those of plain groups.

import { errorFromItem } from "@millrace/client-core";
import { deadLetterTopicOf, type Letter, type ResponseOf } from "@millrace/protocol";
import { askNode } from "../answers/job/peer-requests.js";
import type { LetterTopic } from "./letter-topic.js";

type GroupKind = ResponseOf<"listLetters">["letters"][number]["groupKind"];

const NAME_LENGTH_MAX = 255;

export class GroupKinds {
  readonly #topic: LetterTopic;
  readonly #kinds = new Map<string | null, GroupKind>([[null, "gone"]]);

  constructor(topic: LetterTopic) {
    this.#topic = topic;
  }

  async lookUp(letters: readonly Letter[]): Promise<void> {
    for (const { group } of letters) {
      if (group !== null && !this.#kinds.has(group)) {
        this.#kinds.set(group, await this.#ask(group));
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

  async #ask(groupId: string): Promise<GroupKind> {
    const { broker } = this.#topic;
    if (groupId === "" || groupId.length > NAME_LENGTH_MAX) {
      return "gone";
    }
    const coordinator = await broker.groups.locate(groupId);
    const request = { groupIds: [groupId] };
    const [group] = (await askNode(broker, coordinator, "consumerGroupDescribe", request)).groups;
    const error = group?.errorCode ? errorFromItem(group) : undefined;
    if (error !== undefined && !/^GROUP_ID_NOT_FOUND$|^INVALID_/.test(error.code)) {
      throw error;
    }
    return error ? "gone" : group?.type === "share" ? "queue" : "group";
  }
}
