// The expiry of record ids, and their metrics.

import type { Part, PartContext } from "./part.js";

const EXPIRY_INTERVAL_MS = 1_000;

export const recordIdsPart = ({ partitions: { recordIds } }: PartContext): Part => ({
  timers: [{ name: "record ids", intervalMs: EXPIRY_INTERVAL_MS, run: () => recordIds.expire() }],
  metrics(text) {
    const indexBytes = [...recordIds.windows].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    text.add("millrace_record_ids", recordIds.idCount);
    text.add("millrace_record_ids_limit", recordIds.idsMax);
    text.add("millrace_record_id_index_bytes", indexBytes);
    text.add("millrace_duplicate_records_total", recordIds.duplicateCount);
  },
});
