// Describes what a search has read and what it has not.

import { count, plural } from "../data/format.js";
import type { ReadFailure } from "./read-ranges.js";
import type { SearchState } from "./record-search.js";

/** Returns "partition 3" or "partitions 0–2, 5". */
export function partitionList(partitions: readonly number[]): string {
  const runs: [first: number, last: number][] = [];
  for (const partition of [...partitions].sort((one, other) => one - other)) {
    const run = runs.at(-1);
    if (run?.[1] === partition - 1) {
      run[1] = partition;
    } else {
      runs.push([partition, partition]);
    }
  }
  const texts = runs.map(([first, last]) => (first === last ? first : `${first}–${last}`));
  return `${partitions.length === 1 ? "partition" : "partitions"} ${texts.join(", ")}`;
}

/** Returns one sentence for each distinct reason. */
export function failureTexts(failures: readonly ReadFailure[]): readonly string[] {
  return [...new Set(failures.map(({ reason }) => reason))].map((reason) => {
    const same = failures.filter((failure) => failure.reason === reason);
    const partitions = partitionList(same.map(({ partition }) => partition));
    return `Could not read ${partitions}: ${reason.replace(/\.$/, "")}.`;
  });
}

/** Returns whether the search has seen every record of its ranges. */
export const isComplete = ({ corruptRecords, failures, status }: SearchState): boolean =>
  status === "done" && failures.length === 0 && corruptRecords === 0;

/** Returns, for example, "120 of ≤ 900 read; partition 0 complete, partitions 1–2 unfinished". */
export function coverageOf(search: SearchState): string {
  const { corruptRecords, readRecords, totalRecords } = search;
  const parts = [
    [search.completePartitions, "complete"],
    [search.openPartitions, "unfinished"],
    [search.failures.map(({ partition }) => partition), "unreadable"],
  ] as const;
  const states = parts
    .filter(([partitions]) => partitions.length > 0)
    .map(([partitions, state]) => `${partitionList(partitions)} ${state}`);
  if (corruptRecords > 0) {
    states.push(`${plural(corruptRecords, "corrupt record")} skipped`);
  }
  const bound = readRecords < totalRecords ? "≤ " : "";
  return `${count(readRecords - corruptRecords)} of ${bound}${count(totalRecords)} read; ${states.join(", ")}`;
}
