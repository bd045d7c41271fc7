// Seeded topologies, records and interruptions. Each case has one right result, whatever the order
// in which a task reads its inputs.

import { Prng } from "@millrace/simulation";

export const ROUNDS = 3;
export const RECORDS_PER_ROUND = 10_000;
export const KEYS = 400;
const STEP_MS = 10;
const HOUR_MS = 3_600_000;
/** The rows of a burst that no event needs. They come before those that it does. */
const FILLER_ROWS = 20_000;
const FILLER = "0".repeat(200);

const STEPS = ["filter", "keyBy", "enrich"] as const;
const OPERATORS = [
  "records",
  "total",
  "tumbling",
  "hopping",
  "session",
  "join",
  "left-join",
] as const;
const INTERRUPTIONS = ["none", "backlog", "stop", "kill", "second process"] as const;

export interface Topology {
  /** `enrich` negates a value whose key lacks the row of the value's round. */
  readonly steps: readonly (typeof STEPS)[number][];
  readonly operator: (typeof OPERATORS)[number];
  readonly output: "updates" | "final";
  /** A window's size, a session's gap, or a join's `withinMs`. */
  readonly sizeMs: number;
  readonly graceMs: number;
}

export interface Case extends Topology {
  readonly seed: number;
  readonly partitions: number;
  /** Beyond `graceMs` it makes records late. */
  readonly disorderMs: number;
  /**
   * Kafka Streams takes the time of its fastest input, so a backlog makes records late. Where a case
   * has no late record, it gets a grace that covers all.
   */
  readonly kafkaGraceMs: number;
  readonly interruptions: readonly (typeof INTERRUPTIONS)[number][];
}

export interface InputRecord {
  readonly topic: "a" | "b" | "rows";
  readonly key: string;
  readonly value: string;
  readonly timestamp: number;
}

export const isJoin = ({ operator }: Topology): boolean => operator.endsWith("join");
export const isWindowed = ({ operator }: Topology): boolean =>
  ["tumbling", "hopping", "session"].includes(operator);

export function caseOf(seed: number): Case {
  const random = new Prng(seed);
  const pick = <T>(choices: readonly T[]): T => choices[random.below(choices.length)] as T;
  const topology: Topology = {
    steps: Array.from({ length: random.below(4) }, () => pick(STEPS)),
    operator: OPERATORS[seed % OPERATORS.length] as Topology["operator"],
    output: pick(["updates", "final"] as const),
    sizeMs: pick([1_000, 3_000, 8_000]),
    graceMs: pick([0, 500, 5_000]),
  };
  // Only there do both products have the same event time.
  const hasLate = isWindowed(topology) && topology.steps.every((step) => step === "enrich");
  return {
    ...topology,
    seed,
    partitions: pick([1, 2, 4]),
    disorderMs: topology.graceMs + (hasLate ? 3 * topology.sizeMs : 0),
    kafkaGraceMs: hasLate ? topology.graceMs : HOUR_MS,
    interruptions: Array.from({ length: ROUNDS }, () => pick(INTERRUPTIONS)),
  };
}

/** Returns a round's rows, which are acknowledged first, and its events. */
export function roundOf(each: Case, round: number, startMs: number): readonly InputRecord[][] {
  const random = new Prng(each.seed * ROUNDS + round);
  const first = round * RECORDS_PER_ROUND;
  const rowOf = (key: string, value: string): InputRecord => {
    const timestamp = startMs + first * STEP_MS - each.disorderMs - 1;
    return { topic: "rows", key, value, timestamp };
  };
  const rows = [
    ...Array.from({ length: FILLER_ROWS }, (_, index) => rowOf(`filler-${index}`, FILLER)),
    ...Array.from({ length: KEYS }, (_, index) => rowOf(`k${KEYS - 1 - index}`, `${round}`)),
  ];
  const events = Array.from(
    { length: RECORDS_PER_ROUND },
    (_, index): InputRecord => ({
      topic: isJoin(each) && random.below(2) === 0 ? "b" : "a",
      key: `k${random.below(KEYS)}`,
      value: `${first + index + 1}`,
      timestamp: startMs + (first + index) * STEP_MS - random.below(each.disorderMs + 1),
    }),
  );
  return each.steps.includes("enrich") ? [rows, events] : [events];
}

/** Returns records that reach every partition with their keys, and close all windows. */
export const closersOf = (each: Case, startMs: number): InputRecord[] =>
  (isJoin(each) ? (["a", "b"] as const) : (["a"] as const)).flatMap((topic) =>
    Array.from({ length: 64 }, (_, index) => ({
      topic,
      key: `end-${index}`,
      value: "0",
      timestamp: startMs + 5 * HOUR_MS,
    })),
  );
