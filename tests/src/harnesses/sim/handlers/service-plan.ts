// What a seed with a whole service draws: the readers that share a client, their records, and the
// options with which a deploy closes them.

import type { Random } from "@millrace/runtime";
import { pick } from "./plan.js";

export const SERVICE_PARTITIONS = 3;
/** The longest time for which a handler works, and a loop's body. */
export const HANDLER_MS_MAX = 4_000;
export const BODY_MS_MAX = 1_000;

/** These share their records with the other processes, and must finish each one. */
const members = ["run", "lists", "sends", "appends", "worker", "loop", "poll"] as const;
/** These read for their own process alone. */
const observers = ["watch", "copy", "stalled visitors"] as const;
export const kinds = [...members, ...observers];

export type Kind = (typeof kinds)[number];

export interface PlannedReader {
  readonly kind: Kind;
  /** The name of its topic and its group. */
  readonly name: string;
  readonly concurrency: number;
  readonly orderBy: "key" | "partition";
  readonly autoCommit: boolean;
  readonly commitIntervalMs: number;
  /** The time that each of its rebalance listeners takes. */
  readonly listenerMs: number;
}

export interface PlannedInput {
  readonly id: number;
  readonly reader: PlannedReader;
  readonly habit: (typeof serviceHabits)[number];
  readonly durationMs: number;
  /** How long after the timeout of `close` a late handler returns. */
  readonly lateMs: number;
}

export interface CloseOptions {
  readonly timeoutMs: number | undefined;
  readonly abortAfterMs: number | undefined;
  readonly loopTimeoutMs: number | undefined;
}

export interface ServicePlan {
  readonly nodes: number;
  readonly hasFaults: boolean;
  readonly readers: readonly PlannedReader[];
}

export const serviceHabits = ["works", "returns late", "gets an invalid record"] as const;

export const isMember = ({ kind }: PlannedReader): boolean => members.some((each) => each === kind);
export const hasLetters = ({ kind }: PlannedReader): boolean =>
  kind === "run" || kind === "lists" || kind === "sends" || kind === "appends";
export const isInvalid = ({ habit }: PlannedInput): boolean => habit === "gets an invalid record";
export const needsHandler = (input: PlannedInput): boolean =>
  isMember(input.reader) && !isInvalid(input);
export const lettersOf = ({ name }: PlannedReader): string => `${name}-dead`;
export const outputOf = ({ name }: PlannedReader): string => `${name}-output`;

export function drawServicePlan(random: Random): ServicePlan {
  const drawReader = (index: number): PlannedReader => {
    const kind = pick(random, index === 0 ? (["sends", "appends", "appends"] as const) : kinds);
    return {
      kind,
      name: `${kind.replace(" ", "-")}-${index}`,
      concurrency: pick(random, [1, 8, 8]),
      orderBy: pick(random, ["key", "key", "partition"]),
      autoCommit: kind !== "poll" || random.float() < 0.5,
      commitIntervalMs: pick(random, [1_000, 30_000]),
      listenerMs: pick(random, [0, 0, 50, 400, 1_500]),
    };
  };
  return {
    nodes: pick(random, [1, 1, 1, 3]),
    hasFaults: random.float() < 0.5,
    readers: Array.from({ length: 2 + random.below(4) }, (_, index) => drawReader(index)),
  };
}

export function drawInput(random: Random, reader: PlannedReader, id: number): PlannedInput {
  const hasHandler = hasLetters(reader) || reader.kind === "worker";
  const isInvalid = isMember(reader) && reader.kind !== "worker" && random.float() < 0.08;
  const isLate = hasHandler && random.float() < 0.3;
  return {
    id,
    reader,
    habit: isInvalid ? "gets an invalid record" : isLate ? "returns late" : "works",
    durationMs: isLate ? HANDLER_MS_MAX : pick(random, [5, 50, 300, BODY_MS_MAX]),
    lateMs: pick(random, [0, 1, 20, 100, 300, 700]),
  };
}

export const drawCloseOptions = (random: Random): CloseOptions => ({
  timeoutMs: pick(random, [undefined, 0, 100, 100, 1_000, 6_000]),
  abortAfterMs: pick(random, [undefined, undefined, 50, 2_000]),
  loopTimeoutMs: pick(random, [undefined, undefined, 0, 5_000]),
});
