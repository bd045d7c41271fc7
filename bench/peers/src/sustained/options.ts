// The command line of the sustained benchmark. A mistake is refused before anything is measured.

import { existsSync } from "node:fs";
import { tmpdir } from "node:os";
import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { checkAgainst, wholeNumber } from "../flags.js";
import { type Contender, compared, contenders } from "./contenders.js";

const names = contenders.map(({ name }) => name);

export const usage: string = `npm run bench:peers -- --sustained [options]

  --only NAMES        default: ${names.join()}
  --brokers COUNTS    default: 1,3
  --rates RATES       records/s of each stretch; 0 saturates, and a repeated rate
                      is reported with its range (default: 0,5000,500)
  --seconds N         the length of a stretch (default: 30)
  --rounds N          default: 1
  --turns N           keeps all servers running, which then take N turns at
                      each rate; a stall of the disk spoils only one turn
  --rate-at MS        also finds the highest rate of 500, 1000, 2000 and so on
                      at which the median of ten turns' p99 is under MS
  --apart             after each saturated stretch, also measures the producer
                      alone, and then the consumer as it reads that backlog
  --partitions N      default: 48
  --lz4               sends JSON-like records with lz4, in place of random ones
  --against CHECKOUT  also runs ${[...compared].join(" and ")} from that built checkout
  --short             warms up for 10 s, and a JVM for 60 s, whatever the rate does
  --quick             skips the warm-up, to see whether the benchmark works here
  --data-dir DIR      selects the disk (default: the temporary directory)
  --json              prints the medians as JSON`;

export interface Options {
  readonly contenders: readonly Contender[];
  readonly brokers: readonly number[];
  readonly rates: readonly number[];
  readonly seconds: number;
  readonly rounds: number;
  /** Undefined: the servers run one after the other. */
  readonly turns: number | undefined;
  /** The limit of the p99 in milliseconds; undefined: the highest rate under it is not searched. */
  readonly rateAtMs: number | undefined;
  readonly apart: boolean;
  readonly partitions: number;
  readonly lz4: boolean;
  readonly short: boolean;
  readonly quick: boolean;
  readonly dataDirectory: string;
  readonly json: boolean;
}

/** @throws Error naming the flag */
export function parseOptions(parameters: readonly string[]): Options {
  const { values } = parseArgs({
    args: [...parameters],
    options: {
      sustained: { type: "boolean" },
      only: { type: "string", default: names.join() },
      brokers: { type: "string", default: "1,3" },
      rates: { type: "string", default: "0,5000,500" },
      seconds: { type: "string", default: "30" },
      rounds: { type: "string", default: "1" },
      turns: { type: "string" },
      "rate-at": { type: "string" },
      apart: { type: "boolean", default: false },
      partitions: { type: "string", default: "48" },
      lz4: { type: "boolean", default: false },
      against: { type: "string" },
      short: { type: "boolean", default: false },
      quick: { type: "boolean", default: false },
      "data-dir": { type: "string", default: tmpdir() },
      json: { type: "boolean", default: false },
    },
  });
  const { against, "data-dir": dataDirectory, "rate-at": rateAt, json, lz4, quick, short } = values;
  checkAgainst(against);
  if (!existsSync(dataDirectory)) {
    throw new Error(`--data-dir: ${dataDirectory} does not exist`);
  }
  const chosen = values.only.split(",").flatMap((name) => choose(name, against));
  const restless = chosen.find(({ load }) => load === "nats" || load === "floor");
  if (values.apart && restless !== undefined) {
    throw new Error(
      `--apart: the consumer of ${restless.name} cannot rest; choose others with --only`,
    );
  }
  return {
    contenders: chosen,
    apart: values.apart,
    brokers: values.brokers.split(",").map((text) => wholeNumber("--brokers", text, 1)),
    rates: values.rates.split(",").map((text) => wholeNumber("--rates", text, 0)),
    seconds: wholeNumber("--seconds", values.seconds, 1),
    rounds: wholeNumber("--rounds", values.rounds, 1),
    turns: values.turns === undefined ? undefined : wholeNumber("--turns", values.turns, 1),
    rateAtMs: rateAt === undefined ? undefined : wholeNumber("--rate-at", rateAt, 1),
    partitions: wholeNumber("--partitions", values.partitions, 1),
    lz4,
    short,
    quick,
    dataDirectory,
    json,
  };
}

function choose(wanted: string, against: string | undefined): Contender[] {
  const contender = contenders.find(({ name }) => name === wanted);
  if (contender === undefined) {
    throw new Error(`--only: expected one of ${names.join(", ")}, got "${wanted}"`);
  }
  return against === undefined || !compared.has(wanted)
    ? [contender]
    : [contender, { ...contender, name: `${wanted}, before`, root: resolve(against) }];
}
