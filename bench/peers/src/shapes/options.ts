// The contenders and shapes of `--shapes`, and its command line.

import { resolve } from "node:path";
import { parseArgs } from "node:util";
import { checkAgainst, wholeNumber } from "../flags.js";
import { checkout } from "../places.js";
import type { ServerKind } from "../servers/server.js";
import { type Input, RECORD_BYTES_MIN, type Shape } from "./load.js";

export interface Contender {
  readonly name: string;
  /** The program in clients/. */
  readonly client: string;
  readonly server: ServerKind;
  readonly root: string;
}

const servers = new Map<string, ServerKind>([
  ["millrace", "millrace"],
  ["confluent", "kafka"],
  ["platformatic", "kafka"],
  ["kafkajs", "kafka"],
  ["nats", "nats"],
]);

const shapes = new Map<string, Shape>([
  ["100-clients", { clients: 100, callersPerClient: 1, recordsPerCall: 1 }],
  ["one-caller", { clients: 1, callersPerClient: 1, recordsPerCall: 1 }],
  ["200-callers", { clients: 1, callersPerClient: 200, recordsPerCall: 1 }],
  ["batches", { clients: 1, callersPerClient: 5, recordsPerCall: 1_000 }],
]);

const namesOf = (all: ReadonlyMap<string, unknown>): string => [...all.keys()].join();

export const usage: string = `npm run bench:peers -- --shapes [options]

  --only NAMES        default: ${namesOf(servers)}
  --loads NAMES       default: ${namesOf(shapes)}
  --brokers COUNTS    default: 1,3
  --partitions N      default: 12
  --record-bytes N    the size of a record's JSON (default: 200)
  --by-key            Millrace's consumer runs with orderBy: "key" and 16 handlers
  --turns N           default: 5
  --seconds N         the length of a turn (default: 3)
  --warm-up N         the seconds of each client's first load (default: 30)
  --against CHECKOUT  also runs Millrace from that built checkout
  --json              prints the medians as JSON`;

export interface Options {
  readonly contenders: readonly Contender[];
  readonly shapes: readonly (readonly [name: string, shape: Shape])[];
  readonly brokers: readonly number[];
  readonly input: Input;
  readonly turns: number;
  readonly seconds: number;
  readonly warmUpSeconds: number;
  readonly json: boolean;
}

function choose<Value>(
  flag: string,
  list: string,
  all: ReadonlyMap<string, Value>,
): [string, Value][] {
  return list.split(",").map((name) => {
    const value = all.get(name);
    if (value === undefined) {
      throw new Error(`${flag}: expected some of ${namesOf(all)}, got "${name}"`);
    }
    return [name, value];
  });
}

/** @throws Error naming the flag */
export function parseOptions(args: string[]): Options {
  const { values } = parseArgs({
    args,
    options: {
      shapes: { type: "boolean" },
      only: { type: "string", default: namesOf(servers) },
      loads: { type: "string", default: namesOf(shapes) },
      brokers: { type: "string", default: "1,3" },
      partitions: { type: "string", default: "12" },
      "record-bytes": { type: "string", default: "200" },
      "by-key": { type: "boolean", default: false },
      turns: { type: "string", default: "5" },
      seconds: { type: "string", default: "3" },
      "warm-up": { type: "string", default: "30" },
      against: { type: "string" },
      json: { type: "boolean", default: false },
    },
  });
  checkAgainst(values.against);
  const contenders = choose("--only", values.only, servers).map(
    ([name, server]): Contender => ({ name, client: name, server, root: checkout }),
  );
  if (values.against !== undefined) {
    const root = resolve(values.against);
    contenders.push({ name: "millrace-before", client: "millrace", server: "millrace", root });
  }
  return {
    contenders,
    shapes: choose("--loads", values.loads, shapes),
    brokers: values.brokers.split(",").map((text) => wholeNumber("--brokers", text, 1)),
    input: {
      partitions: wholeNumber("--partitions", values.partitions, 1),
      recordBytes: wholeNumber("--record-bytes", values["record-bytes"], RECORD_BYTES_MIN),
      orderBy: values["by-key"] ? "key" : "partition",
    },
    turns: wholeNumber("--turns", values.turns, 1),
    seconds: wholeNumber("--seconds", values.seconds, 1),
    warmUpSeconds: wholeNumber("--warm-up", values["warm-up"], 0),
    json: values.json,
  };
}
