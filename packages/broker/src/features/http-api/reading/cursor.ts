// A reader's place in a topic. The cursor holds all of it, so that any node can resume.
//
//   cursor   := ("a" | "s") topic-id [history] *(["~" witness] "~" position)   a: all partitions, s: a selection
//   history  := "-" log-id *("-" branch-id)
//   position := partition "." offset ["." leader-epoch] *("_" start)  one start for each branch
//   witness  := partition "." timestamp ["." distance]
//
// A witness has the largest timestamp of the last batch that was read, and its distance from the position, or
// else the time of the reader's start. It looks like a position, which 0.10.0 replaces with the next one.
// Numbers are in base 36. The history and a position's starts make up that position's stamp.
// The positions stand in the order in which the next read visits them.

import { quoteInput } from "@millrace/client-core";
import type { TopicId } from "@millrace/protocol";
import type { Stamp } from "../../../history/stamp.js";
import type { Witness } from "../../../history/witnessed-end.js";
import { invalid } from "../parameters.js";

/** The cursor must fit into a URL and into the header `Last-Event-ID`. */
export const PARTITIONS_MAX = 256;

export interface Position {
  readonly partition: number;
  /** The next offset to read. */
  readonly offset: number;
  /** The leader epoch of the record before `offset`; -1 if it is unknown. */
  readonly epoch: number;
  /** Shows a loss in a copy of the log. A position without one keeps the cursor's, if that lies before it. */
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

function witnessText({ offset, partition }: Position, witness: Witness | undefined): string {
  const distance = offset - (witness?.offset ?? offset);
  if (witness === undefined || distance > INT32_MAX || witness.latest >= 36 ** 10) {
    return "";
  }
  const isExact = witness.earliest === witness.latest;
  const numbers = [partition, witness.latest, ...(isExact ? [distance] : [])];
  return isExact || distance === 1 ? `~${numbers.map((it) => it.toString(36)).join(".")}` : "";
}

/** Reads the first of two entries for a partition as the witness of the second. */
function withWitnesses(entries: readonly Position[]): Position[] {
  return entries.flatMap((position, at) => {
    const { epoch: distance = 0, offset: latest = 0, partition } = entries[at - 1] ?? {};
    const witness = {
      offset: position.offset - Math.abs(distance),
      earliest: distance < 0 ? -1 : latest,
      latest,
    };
    return entries[at + 1]?.partition === position.partition
      ? []
      : { ...position, witness: partition === position.partition ? witness : undefined };
  });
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
    const starts = new Map<number, number[]>();
    const positions = list
      .split("~")
      .slice(1)
      .map((part) => {
        const [place = "", ...rest] = part.split("_");
        const [partition = 0, offset = 0, epoch = -1] = place.split(".").map(numberOf);
        starts.set(partition, rest.map(numberOf));
        return { partition, offset, epoch };
      });
    const isValid = ({ epoch, offset, partition }: Position): boolean =>
      Number.isSafeInteger(offset) &&
      epoch <= INT32_MAX &&
      starts.get(partition)?.length === branchIds.length;
    if (scope === undefined || positions.length > PARTITIONS_MAX || !positions.every(isValid)) {
      throw invalid(
        `offset must be a position, or the unchanged cursor of an earlier response, got ${quoteInput(text)}`,
      );
    }
    const topicId = id.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
    const stamps: Stamps = (partition) => ({
      logId: logId ?? "",
      branches: branchIds.map((id, index) => ({ id, start: starts.get(partition)?.[index] ?? 0 })),
    });
    const witnessed = withWitnesses(positions);
    return new Cursor(topicId, scope === "a", witnessed, logId === undefined ? undefined : stamps);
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

  move({ epoch, offset, partition, witness = this.#witnesses.get(partition) }: Position): void {
    const position = { partition, offset, epoch };
    const isBefore = witness !== undefined && witness.offset >= 0 && witness.offset < offset;
    this.#positions.set(partition, position);
    this.#witnesses.set(partition, isBefore ? witness : undefined);
    this.#texts.set(partition, textOf(position, this.stamps?.(partition)));
    this.#witnessTexts.set(partition, witnessText(position, isBefore ? witness : undefined));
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

  toString(): string {
    const hasRoom = 2 * this.#texts.size <= PARTITIONS_MAX;
    let positions = "";
    for (const [partition, text] of this.#texts) {
      positions += hasRoom ? `${this.#witnessTexts.get(partition)}${text}` : text;
    }
    return `${this.isWholeTopic ? "a" : "s"}${this.topicId.replaceAll("-", "")}${this.history}${positions}`;
  }
}
