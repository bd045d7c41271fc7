// A reader's place in a topic. The cursor holds all of it, so that any node can resume.
//
//   cursor   := ("a" | "s") topic-id *("~" position)       a: all partitions, s: a selection
//   position := partition "." offset ["." leader-epoch]    numbers in base 36

import { quoteInput } from "@millrace/client-core/internal";
import type { TopicId } from "@millrace/protocol";
import { invalid } from "./parameters.js";

/** The cursor must fit into a URL and into the header `Last-Event-ID`. */
export const PARTITIONS_MAX = 256;

export interface Position {
  readonly partition: number;
  /** The next offset to read. */
  readonly offset: number;
  /** The leader epoch of the record before `offset`; -1 if it is unknown. */
  readonly epoch: number;
}

const CURSOR = /^([as])([0-9a-f]{32})((?:~[0-9a-z]{1,6}\.[0-9a-z]{1,11}(?:\.[0-9a-z]{1,6})?)+)$/;
const INT32_MAX = 0x7fffffff;

function textOf({ epoch, offset, partition }: Position): string {
  const numbers = epoch < 0 ? [partition, offset] : [partition, offset, epoch];
  return `~${numbers.map((number) => number.toString(36)).join(".")}`;
}

export class Cursor {
  readonly topicId: TopicId;
  /** The reader also follows partitions that are added later. */
  readonly isWholeTopic: boolean;
  readonly #positions = new Map<number, Position>();
  /** An event stream writes the cursor after each record, and only one position changes. */
  readonly #texts = new Map<number, string>();

  constructor(topicId: TopicId, isWholeTopic: boolean, positions: readonly Position[]) {
    this.topicId = topicId;
    this.isWholeTopic = isWholeTopic;
    for (const position of positions) {
      this.move(position);
    }
  }

  /** @throws MillraceError `INVALID_REQUEST` */
  static parse(text: string): Cursor {
    const [, scope, id = "", list = ""] = CURSOR.exec(text) ?? [];
    const positions = list
      .split("~")
      .slice(1)
      .map((part) => {
        const [partition = 0, offset = 0, epoch = -1] = part
          .split(".")
          .map((digits) => Number.parseInt(digits, 36));
        return { partition, offset, epoch };
      });
    const isValid = ({ epoch, offset }: Position): boolean =>
      Number.isSafeInteger(offset) && epoch <= INT32_MAX;
    if (scope === undefined || positions.length > PARTITIONS_MAX || !positions.every(isValid)) {
      throw invalid(
        `offset must be -1, now, or the cursor of an earlier response, got ${quoteInput(text)}`,
      );
    }
    const topicId = id.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
    return new Cursor(topicId, scope === "a", positions);
  }

  get positions(): Position[] {
    return [...this.#positions.values()];
  }

  has(partition: number): boolean {
    return this.#positions.has(partition);
  }

  move(position: Position): void {
    this.#positions.set(position.partition, position);
    this.#texts.set(position.partition, textOf(position));
  }

  toString(): string {
    const positions = [...this.#texts.values()].join("");
    return `${this.isWholeTopic ? "a" : "s"}${this.topicId.replaceAll("-", "")}${positions}`;
  }
}
