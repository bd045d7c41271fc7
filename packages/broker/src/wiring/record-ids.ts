// The expiry of record ids, the upkeep of the name indexes, and the metrics of both.

import type { Part, PartContext } from "./part.js";

const INTERVAL_MS = 1_000;

function maintain(partitions: PartContext["partitions"]): void {
  partitions.recordIds.expire();
  for (const partition of partitions) {
    partition.names.maintain();
  }
  void partitions.names.indexes.maintain();
}

export const recordIdsPart = ({
  partitions,
  partitions: { names, recordIds },
}: PartContext): Part => ({
  timers: [{ name: "record ids", intervalMs: INTERVAL_MS, run: () => maintain(partitions) }],
  metrics(text) {
    const indexBytes = [...recordIds.windows].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    text.add("millrace_record_ids", recordIds.idCount);
    text.add("millrace_record_ids_limit", recordIds.idsMax);
    text.add("millrace_record_id_index_bytes", indexBytes);
    text.add("millrace_name_index_bytes", names.indexes.sizeBytes);
    text.add("millrace_duplicate_records_total", recordIds.duplicateCount);
  },
});
