// The reads that health checks need and that an admin client cannot make.

import type { ClusterClient } from "@millrace/client-core";
import type { AbortSignalLike } from "@millrace/runtime";
import { type FirstRecordPlace, firstRecords } from "../first-records.js";
import { deadLetterHeaders } from "../processing/dead-letters.js";

/** Returns the `RecordProbe` that the health checks of `@millrace/client-admin` take. */
export function recordProbeOf(client: ClusterClient) {
  return {
    async firstRecords(places: readonly FirstRecordPlace[], signal: AbortSignalLike) {
      const records = await firstRecords(client, places, signal);
      const facts = [...records].map(([name, record]) => {
        const fact = record && {
          timestamp: record.timestamp,
          isDeadLetter: record.header(deadLetterHeaders.topic) !== null,
        };
        return [name, fact] as const;
      });
      return new Map(facts);
    },
  };
}
