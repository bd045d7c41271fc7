// Seeded random inputs for every window and join. Times are small and close together, so that
// records often lie exactly on a bound.

import { Prng } from "@millrace/simulation";

export interface Shape {
  readonly operator:
    | "total"
    | "tumbling"
    | "hopping"
    | "session"
    | "table-join"
    | "join"
    | "left-join";
  /** The aggregation; or a table's `topic`; or a join's `one-topic` or `two-topics`. */
  readonly variant: string;
  readonly output: "updates" | "final";
}

export interface InputRecord {
  readonly topic: "a" | "b";
  readonly key: string | null;
  /** One letter. The right side of a join has capitals. */
  readonly value: string | null;
  readonly timestamp: number;
}

export interface Case extends Shape {
  readonly seed: number;
  /** A window's size, a session's gap, or a join's `withinMs`. */
  readonly sizeMs: number;
  readonly advanceMs: number;
  readonly graceMs: number;
  readonly records: readonly InputRecord[];
}

const RECORDS = 24;
const AGGREGATIONS = ["count", "reduce", "aggregate"];
const shapesOf = (
  operator: Shape["operator"],
  variants: string[],
  output: Shape["output"] = "updates",
): Shape[] => variants.map((variant) => ({ operator, variant, output }));

const shapes: readonly Shape[] = [
  ...shapesOf("total", AGGREGATIONS),
  ...(["tumbling", "hopping", "session"] as const).flatMap((operator) => [
    ...shapesOf(operator, AGGREGATIONS),
    ...shapesOf(operator, AGGREGATIONS, "final"),
  ]),
  ...shapesOf("table-join", ["topic", "aggregate"]),
  ...shapesOf("join", ["one-topic", "two-topics"]),
  ...shapesOf("left-join", ["one-topic", "two-topics"]),
];

function caseOf(shape: Shape, seed: number): Case {
  const random = new Prng(seed);
  const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;
  const isJoin = shape.operator.endsWith("join");
  const sizeMs = pick([1, 3, 5, 10]);
  const advanceMs = shape.operator === "hopping" ? pick([0.25, 0.4, 0.5]) * sizeMs : sizeMs;
  const graceMs = pick([0, 0, 1, 4, 12]);
  // Beyond the grace, the results of two topics depend on whose time counts.
  const disorderMs = shape.variant === "two-topics" ? graceMs + 1 : pick([3, 10, 30]);
  let newest = 100;
  const records = Array.from({ length: RECORDS }, (_, index): InputRecord => {
    const isRight = isJoin && random.below(2) === 0;
    const key = random.below(12) === 0 ? null : pick(["x", "x", "y"]);
    const value = random.below(10) === 0 ? null : String.fromCharCode((isRight ? 65 : 97) + index);
    // Null keys and values never carry the newest time, which Kafka Streams would ignore.
    const isOld = index > 0 && (key === null || value === null || random.below(5) < 2);
    newest += isOld ? 0 : random.below(6);
    return {
      topic: isRight && shape.variant !== "one-topic" ? "b" : "a",
      key: index === 0 ? "x" : key,
      value: index === 0 ? (value ?? (isRight ? "A" : "a")) : value,
      timestamp: newest - (isOld ? random.below(disorderMs) : 0),
    };
  });
  // The last records close all windows.
  const topics = isJoin && shape.variant !== "one-topic" ? (["b", "a"] as const) : (["a"] as const);
  records.push(...topics.map((topic) => ({ topic, key: topic, value: "z", timestamp: 999 })));
  return { ...shape, seed, sizeMs, advanceMs: Math.ceil(advanceMs), graceMs, records };
}

/** Returns `rounds` cases of each shape. */
export const casesOf = (rounds: number, firstSeed = 1): Case[] =>
  Array.from({ length: rounds * shapes.length }, (_, index) =>
    caseOf(shapes[index % shapes.length] as Shape, firstSeed + index),
  );

export const textOf = (value: unknown): string => String(value ?? "_");

/** Returns a case as the line that `Oracle.java` reads. */
export function lineOf({
  advanceMs,
  graceMs,
  operator,
  output,
  records,
  sizeMs,
  variant,
}: Case): string {
  const texts = records.map(({ key, timestamp, topic, value }) =>
    [topic, textOf(key), textOf(value), timestamp].join(),
  );
  return [operator, variant, output, sizeMs, advanceMs, graceMs, ";", ...texts].join(" ");
}
