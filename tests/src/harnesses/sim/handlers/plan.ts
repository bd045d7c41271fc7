// What a seed of the suite "handlers" draws: how the service reads, and how its handlers behave.

import type { Random } from "@millrace/runtime";

export const INPUT = "orders";
export const OUTPUT = "invoices";
export const PARTITIONS = 4;
export const HANDLER_TIMEOUT_MS = 12_000;
/** The longest that one handler computes. */
export const COMPUTE_MS_MAX = 2_000;

const RECORD_COUNT = 60;
const BACKLOG_COUNT = 240;
const LARGE_BYTES = 400_000;

/** A "backlog" is a group with whole batches, most of whose records take no time. A task then moves on. */
const readers = [
  "group",
  "transactional",
  "queue",
  "jobs",
  "group loop",
  "queue loop",
  "backlog",
] as const;
export const habits = [
  "returns on its signal",
  "throws on its signal",
  "ignores its signal",
  "blocks the loop",
  "fails once",
  "hangs",
  "seeks",
  "closes its client",
  "returns at once",
] as const;

export type Reader = (typeof readers)[number];
export type Habit = (typeof habits)[number];

export interface PlannedRecord {
  readonly id: number;
  readonly partition: number;
  readonly habit: Habit;
  readonly durationMs: number;
  /** The size of the record, and of its output or result. */
  readonly bytes: number;
}

export interface Plan {
  readonly reader: Reader;
  readonly nodes: number;
  readonly concurrency: number;
  readonly orderBy: "key" | "partition";
  /** Without them, the only events are deploys and further replicas. */
  readonly hasFaults: boolean;
  readonly hasSlowLines: boolean;
  readonly records: readonly PlannedRecord[];
}

export const pick = <T>(random: Random, choices: readonly T[]): T =>
  choices[random.below(choices.length)] as T;

export const isLoop = (reader: Reader): boolean => reader.endsWith("loop");

function fits(habit: Habit, reader: Reader): boolean {
  if (habit === "seeks") {
    return reader === "group" || reader === "group loop" || reader === "backlog";
  }
  // A loop has no signal, no retries and no time limit.
  const needsRun = habit.endsWith("on its signal") || habit === "fails once" || habit === "hangs";
  return !(needsRun && isLoop(reader));
}

export function drawPlan(seed: number, random: Random): Plan {
  const reader = readers[seed % readers.length] as Reader;
  const mix = habits.filter((habit) => fits(habit, reader) && random.float() < 0.6);
  const hasSlowLines = random.float() < 0.25;
  const isBacklog = reader === "backlog";
  const isDrastic = (habit: Habit): boolean => habit === "seeks" || habit === "closes its client";
  const drawRecord = (id: number): PlannedRecord => {
    if (isBacklog && random.float() < 0.75) {
      return { id, partition: id % PARTITIONS, habit: "returns at once", durationMs: 0, bytes: 10 };
    }
    const drawn = mix.length === 0 ? "ignores its signal" : pick(random, mix);
    const habit = isDrastic(drawn) && random.float() < 0.7 ? "blocks the loop" : drawn;
    const isShort = habit === "blocks the loop" || isLoop(reader);
    return {
      id,
      partition: id % PARTITIONS,
      habit,
      durationMs: pick(random, isShort ? [5, 300, COMPUTE_MS_MAX] : [5, 1_000, 1_000, 6_000]),
      bytes: hasSlowLines && random.float() < 0.05 ? LARGE_BYTES : 10,
    };
  };
  return {
    reader,
    nodes: pick(random, [1, 1, 1, 3]),
    concurrency: pick(random, [1, 4, 20]),
    orderBy: isBacklog ? "partition" : pick(random, ["key", "key", "partition"]),
    hasFaults: random.float() < 0.5,
    hasSlowLines,
    records: Array.from({ length: isBacklog ? BACKLOG_COUNT : RECORD_COUNT }, (_, id) =>
      drawRecord(id),
    ),
  };
}
