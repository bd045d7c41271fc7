// Deletes the rows whose tombstones a table has missed. The table is read to its end, compared with
// its topic, and given a tombstone for each row that the topic lacks. Joins wait until then.

import { isMillraceError, pasteable } from "@millrace/protocol";
import { type DeletedRow, MissedTombstone } from "../operators/missed-tombstone.js";
import type { Warnings } from "../task/warnings.js";
import { type Comparison, findDeletedRows } from "./deleted-rows.js";
import type { EndWaits } from "./end-waits.js";
import { persist } from "./persist.js";

export interface RepairOptions extends Comparison {
  readonly waits: EndWaits;
  readonly warnings: Warnings;
  /** Commits all work so far. */
  flush(): Promise<void>;
}

/** Retention can cut a partition while it is read. The next attempt begins at its new start. */
const compare = (options: RepairOptions): Promise<DeletedRow[] | undefined> =>
  findDeletedRows(options).catch((error: unknown) =>
    isMillraceError(error) && error.code === "OFFSET_OUT_OF_RANGE"
      ? findDeletedRows(options)
      : Promise.reject(error),
  );

/** Resolves when the tombstones are queued. The table is stale until it has processed them. */
export async function repairTable(options: RepairOptions): Promise<void> {
  const { client, flush, graph, partition, signal, table, waits, warnings } = options;
  const { topic } = table.definition;
  const name = `${topic}-${partition}`;
  await waits.untilRead([table]);
  table.tombstones = "comparing";
  await flush();
  const operation = `comparing ${name} with its table`;
  const rows = await persist(client.runtime, { operation, signal }, () => compare(options));
  if (rows === undefined) {
    warnings.addUrgent(
      `tombstones of ${name}`,
      `the table of ${name} may have missed tombstones, and keep deleted rows. It cannot be compared with the topic, whose oldest records were deleted. To load it again: \`${pasteable`millrace streams reset ${graph.name} --keep-offsets`}\`, which empties all stores`,
    );
  } else {
    const fields = { application: graph.name, topic, partition, deletedRows: rows.length };
    client.runtime.logger.info(fields, "compared a table that may have missed tombstones");
  }
  const place = { topic, partition, offset: table.position - 1 };
  table.deleteFirst(
    (function* () {
      for (const row of rows ?? []) {
        yield new MissedTombstone(place, row);
      }
    })(),
  );
}
