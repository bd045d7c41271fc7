// Looks at all waiting records of a partition, with turns of the event loop between their blocks.

import type { Clock } from "@millrace/runtime";
import { timeSlices } from "@millrace/runtime";
import type { Flag } from "./waiting-block.js";
import type { WaitingRecord, WaitingRecords } from "./waiting-records.js";

const SLICE_MS = 10;

interface Scope {
  readonly waiting: WaitingRecords;
  readonly services: { readonly runtime: { readonly clock: Clock } };
}

/** Resolves to the results of `pick` that are defined, in the order of the offsets. */
export async function selectRecords<T>(
  { services, waiting }: Scope,
  pick: (record: WaitingRecord) => T | undefined,
  flag?: Flag,
): Promise<T[]> {
  const nextSlice = timeSlices(services.runtime.clock, SLICE_MS);
  const picked: T[] = [];
  for (const page of waiting.pages(0, Number.POSITIVE_INFINITY, flag)) {
    for (const record of page) {
      const result = pick(record);
      if (result !== undefined) {
        picked.push(result);
      }
    }
    await nextSlice();
  }
  return picked;
}
