// A reader's place in a topic. The cursor holds all of it, so that any node can resume.
//
//   cursor   := ("a" | "s") topic-id [history] *(["~" witness] "~" position)   a: all partitions, s: a selection
//   history  := "-" log-id *("-" branch-id)
//   position := partition "." offset ["." leader-epoch] *("_" start)  one start for each branch
//
// `cursor-witnesses.ts` has the form of a witness.
// Numbers are in base 36. The history and a position's starts make up that position's stamp.
// The positions stand in the order in which the next read visits them.

import { quoteInput } from "@millrace/client-core";
import type { TopicId } from "@millrace/protocol";
import type { Stamp } from "../../../history/stamp.js";
import type { Witness } from "../../../history/witnessed-end.js";
import { invalid } from "../parameters.js";
import {
  movedWitness,
  sharedTimeIn,
  unseenBefore,
  withSharedTime,
  witnessIn,
  witnessText,
} from "./cursor-witnesses.js";

/** The cursor must fit into a URL and into the header `Last-Event-ID`. */
export const PARTITIONS_MAX = 256;

export interface Position {
  readonly partition: number;
  /** The next offset to read. */
  readonly offset: number;
  /** The leader epoch of the record before `offset`; -1 if it is unknown. */
  readonly epoch: number;
  /** Shows a loss in a copy of the log. The cursor joins it with the one that it has. */
  readonly witness?: Witness | undefined;
}

/** Returns the stamp of a partition's position. All stamps of a cursor have the same ids. */
export type Stamps = (partition: number) => Stamp;

const CURSOR =
  /^([as])([0-9a-f]{32})((?:-[0-9a-z]{1,7}){0,4})((?:~[0-9a-z]{1,6}\.[0-9a-z]{1,11}(?:\.[0-9a-z]{1,6})?(?:_[0-9a-z]{1,10}){0,3})+)$/;
const INT32_MAX = 0x7fffffff;

const numberOf = (digits: string): number => Number.parseInt(digits, 36);

/** Returns the part of the stamps that all partitions share; "" without stamps. */
export function historyText(stamps: Stamps | undefined): string {
  const stamp = stamps?.(0);
  return stamp ? `-${[stamp.logId, ...stamp.branches.map(({ id }) => id)].join("-")}` : "";
}

function textOf({ epoch, offset, partition }: Position, stamp: Stamp | undefined): string {
  const starts = stamp?.branches.map(({ start }) => `_${start.toString(36)}`).join("") ?? "";
  const numbers = epoch < 0 ? [partition, offset] : [partition, offset, epoch];
  return `~${numbers.map((number) => number.toString(36)).join(".")}${starts}`;
}

export class Cursor {
  readonly topicId: TopicId;
  /** The reader also follows partitions that are added later. */
  readonly isWholeTopic: boolean;
  /** Undefined in the form that brokers of earlier releases read and write. */
  readonly stamps: Stamps | undefined;
  readonly history: string;
  /** Whether every broker reads a cursor with more entries than `PARTITIONS_MAX`. */
  mayBeLong = false;
  readonly #positions = new Map<number, Position>();
  /** Readers share their reads by position, so the witnesses stay apart. */
  readonly #witnesses = new Map<number, Witness | undefined>();
  /** An event stream writes the cursor after each record, and only one position changes. */
  readonly #texts = new Map<number, string>();
  readonly #witnessTexts = new Map<number, string>();

  constructor(
    topicId: TopicId,
    isWholeTopic: boolean,
    positions: readonly Position[],
    stamps?: Stamps,
  ) {
    this.stamps = stamps;
    this.history = historyText(stamps);
    this.topicId = topicId;
    this.isWholeTopic = isWholeTopic;
    for (const position of positions) {
      this.move(position);
    }
  }

  /** @throws MillraceError `INVALID_REQUEST` */
  static parse(text: string): Cursor {
    const [, scope, id = "", history = "", list = ""] = CURSOR.exec(text) ?? [];
    const [, logId, ...branchIds] = history.split("-");
    const texts = list.split("~").slice(1);
    const entries = texts.map((text) => {
      const [place = "", ...rest] = text.split("_");
      const [partition = 0, offset = 0, epoch = -1] = place.split(".").map(numberOf);
      return { partition, offset, epoch, starts: rest.map(numberOf) };
    });
    const starts = new Map(entries.map((entry) => [entry.partition, entry.starts]));
    const isValid = ({ epoch, offset, partition }: Position): boolean =>
      Number.isSafeInteger(offset) &&
      epoch <= INT32_MAX &&
      starts.get(partition)?.length === branchIds.length;
    const isTooLong = starts.size > PARTITIONS_MAX || entries.length > 2 * PARTITIONS_MAX;
    if (scope === undefined || isTooLong || !entries.every(isValid)) {
      throw invalid(
        `offset must be a position, or the unchanged cursor of an earlier response, got ${quoteInput(text)}`,
      );
    }
    const topicId = id.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
    const stamps: Stamps = (partition) => ({
      logId: logId ?? "",
      branches: branchIds.map((id, index) => ({ id, start: starts.get(partition)?.[index] ?? 0 })),
    });
    const sharedTime = sharedTimeIn(texts);
    const positions = entries.flatMap(({ epoch, offset, partition }, at) => {
      const before = entries[at - 1];
      const shared = sharedTime > 0 ? unseenBefore(offset, sharedTime) : undefined;
      const witness = before?.partition === partition ? witnessIn(before, offset) : shared;
      return entries[at + 1]?.partition === partition ? [] : { partition, offset, epoch, witness };
    });
    return new Cursor(topicId, scope === "a", positions, logId === undefined ? undefined : stamps);
  }

  get positions(): Position[] {
    return [...this.#positions.values()];
  }

  get witnessed(): Position[] {
    return this.positions.map((it) => ({ ...it, witness: this.#witnesses.get(it.partition) }));
  }

  has(partition: number): boolean {
    return this.#positions.has(partition);
  }

  move({ epoch, offset, partition, witness: passed }: Position): void {
    const position = { partition, offset, epoch };
    const moved = movedWitness(this.#witnesses.get(partition), passed, offset);
    const witness = moved && moved.offset >= 0 && moved.offset < offset ? moved : undefined;
    this.#positions.set(partition, position);
    this.#witnesses.set(partition, witness);
    this.#texts.set(partition, textOf(position, this.stamps?.(partition)));
    this.#witnessTexts.set(partition, witnessText(partition, offset, witness));
  }

  /** Puts these partitions first, in their present order, and the others behind them by number. */
  prioritize(partitions: ReadonlySet<number>): void {
    const others = this.positions.filter(({ partition }) => !partitions.has(partition));
    for (const position of others.sort((one, other) => one.partition - other.partition)) {
      const { partition } = position;
      const text = this.#texts.get(partition) ?? "";
      this.#positions.delete(partition);
      this.#positions.set(partition, position);
      this.#texts.delete(partition);
      this.#texts.set(partition, text);
    }
  }

  offsetOf(partition: number): number | undefined {
    return this.#positions.get(partition)?.offset;
  }

  /** The time that no record before a position exceeds; infinite if it is unknown. */
  get #latest(): number {
    let latest = 0;
    for (const { offset, partition } of this.#positions.values()) {
      const unknown = offset > 0 ? Number.POSITIVE_INFINITY : 0;
      latest = Math.max(latest, this.#witnesses.get(partition)?.latest ?? unknown);
    }
    return latest;
  }

  toString(): string {
    let positions = "";
    if (!this.mayBeLong && 2 * this.#texts.size > PARTITIONS_MAX) {
      positions = withSharedTime([...this.#texts.values()], this.#latest);
    } else {
      for (const [partition, text] of this.#texts) {
        positions += `${this.#witnessTexts.get(partition)}${text}`;
      }
    }
    return `${this.isWholeTopic ? "a" : "s"}${this.topicId.replaceAll("-", "")}${this.history}${positions}`;
  }
}
