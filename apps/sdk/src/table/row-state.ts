// Keeps the two sources of an update in agreement: the key's log, and the rows that the table holds.

import { quoteInput, underSignal } from "@millrace/client-core";
import { MillraceError } from "@millrace/protocol";
import type { AbortSignalLike, Clock } from "@millrace/runtime";
import { settlesWithin } from "@millrace/runtime";
import type { KeyLog } from "../keys/key-log.js";
import type { KeyLatest } from "../keys/key-options.js";
import type { TypedRecord } from "../typed/typed-record.js";
import type { TableReader } from "./table-reader.js";

/** A table that has not read an update back after this time may be held up by another key's transaction. */
const READ_BACK_MS = 500;

type Reader = Pick<TableReader<unknown, unknown>, "applyAhead" | "catchUp" | "offsetOf">;

export interface RowSources<Record> {
  readonly id: string;
  readonly log: Pick<KeyLog<never, Record>, "latest" | "topic">;
  readonly signal: AbortSignalLike | undefined;
  /** Whether the topic's settings ask for the expiry of rows. */
  expiresRows(): Promise<boolean>;
  withReader(use: (reader: Reader) => Promise<void>): Promise<void>;
}

/**
 * Reads the record on which an update builds.
 * @throws MillraceError `VERSION_LOST` if the caught-up table holds a value that the log lacks, unless it has expired
 */
export async function latestOfRow<Record extends TypedRecord<unknown, unknown>>(
  sources: RowSources<Record>,
): Promise<KeyLatest<Record>> {
  const { id, log, signal } = sources;
  let latest = await log.latest({ signal });
  const lacks = (offset = -1): boolean => offset > (latest.record?.offset ?? -1);
  const compare = async (reader: Reader): Promise<void> => {
    if (!lacks(reader.offsetOf(id))) {
      return;
    }
    // The table may not have read a tombstone yet, or may have a value that came after the first look.
    await reader.catchUp();
    const heldOffset = reader.offsetOf(id);
    latest = await log.latest({ signal });
    if (lacks(heldOffset) && !(await sources.expiresRows())) {
      const message = `the table holds a value for the key ${quoteInput(id)}, but retention, a trim or a repair has removed its record from topic ${log.topic}. Store the value again with set, and give the topic cleanup.policy=compact`;
      const details = { topic: log.topic, definite: true };
      throw new MillraceError("VERSION_LOST", message, { details, fatal: false });
    }
  };
  if (latest.mayBeIncomplete === true) {
    await underSignal(sources.withReader(compare), signal);
  }
  return latest;
}

/** Resolves when the table has the stored update or a later value: from its consumer, or else from the key's log. */
export async function whenRowIsCurrent(
  clock: Clock,
  sources: RowSources<TypedRecord<unknown, unknown>>,
  readBack: Promise<void>,
): Promise<void> {
  const { log, signal } = sources;
  const applied = underSignal(readBack, signal);
  const fromLog = async (reader: Reader): Promise<void> => {
    const { record } = await log.latest({ signal });
    await (record === undefined ? applied : reader.applyAhead(record.untyped));
  };
  if (!(await settlesWithin(applied, clock, READ_BACK_MS))) {
    // The update is stored, so a failure of this shortcut must not fail it.
    return await Promise.race([applied, sources.withReader(fromLog).catch(() => applied)]);
  }
  await applied;
}
