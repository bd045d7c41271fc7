// The assignors by name.

import type { Assignor } from "./assignor.js";
import { copartitioned } from "./copartitioned.js";
import { range } from "./range.js";
import { roundRobin } from "./round-robin.js";
import { uniform } from "./uniform.js";

export const ASSIGNOR_DEFAULT = "uniform";

/**
 * By their names in Kafka, which lacks "copartitioned". "sticky" is how older clients ask for what
 * "uniform" does.
 */
export const assignors: ReadonlyMap<string, Assignor> = new Map([
  ["uniform", uniform],
  ["sticky", uniform],
  ["range", range],
  ["roundrobin", roundRobin],
  ["copartitioned", copartitioned],
]);
