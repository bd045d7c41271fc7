// The table of costs: the requests, bytes and GETs of each row, at one and at ten times the backlog.
// `npm run test:behaviour` also compares the counts with those of the newest release.

import { expect } from "vitest";
import type { Cell, Table } from "../table.js";
import type { Way } from "./backlog.js";
import type { Costs } from "./meter.js";
import { queueRows } from "./queue-rows.js";
import { tableRows } from "./table-rows.js";

const COLUMN = "costs what it returns";
const BACKLOG = 40;
/** Longer numbers and another timing add this much. The tier reads two blocks ahead. */
const SLACK: Costs = { requests: 3, bytes: 500, gets: 2 };
const kinds = ["requests", "bytes", "gets"] as const;

function cellOf({
  bytesMax = Number.POSITIVE_INFINITY,
  grows,
  measure,
}: Exclude<Way, string>): Cell {
  // A quarter of the small backlog is still on the disk, so proportional GETs grow by more than ten.
  const factor = grows === undefined ? 1.1 : 13;
  return {
    async run(sdk) {
      const few = await measure(sdk, BACKLOG);
      const costs = await measure(sdk, 10 * BACKLOG);
      const problems = kinds
        .filter((kind) => costs[kind] > factor * few[kind] + SLACK[kind])
        .map((kind) => `${kind} grow from ${few[kind]} to ${costs[kind]}`);
      if (costs.bytes === 0 || costs.bytes > bytesMax) {
        problems.push(`${costs.bytes} bytes are not between 1 and ${bytesMax}`);
      }
      return { costs, problems };
    },
    expected: { costs: expect.anything(), problems: [] },
  };
}

export const table: Table = {
  columns: [COLUMN],
  rows: Object.fromEntries(
    Object.entries({ ...queueRows, ...tableRows }).map(([name, way]) => [
      name,
      typeof way === "string"
        ? { covers: [], cells: { [COLUMN]: way } }
        : { covers: way.covers ?? [], cells: { [COLUMN]: cellOf(way) } },
    ]),
  ),
};
