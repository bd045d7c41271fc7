// A sender asks who holds its id after its envelope is stored. By then the holder may be replaced or
// cancelled, and the leader may have changed. So the tombstone of a duplicate carries the answer.

import { textBytes } from "@millrace/client-core";
import {
  type DecodedRecord,
  encodeRecordValue,
  type Infer,
  integer,
  MillraceError,
  murmur2,
  nullable,
  openRecordValue,
  text,
  tuple,
  uuid,
} from "@millrace/protocol";
import { type EntryHead, type NewRecord, originOf } from "../waiting/entry.js";
import { tombstoneWith } from "./delay-log.js";

const DUPLICATE_HEADER = "duplicate";

const holder = tuple({
  offset: integer(0),
  token: text(16),
  partition: integer(0),
  deliverAt: integer(Number.MIN_SAFE_INTEGER),
  checksum: nullable(integer(0)),
});

/** It has only a hash of the id, because the tombstones of one delivery must fit into one batch. */
const dropKind = {
  type: 3,
  version: 0,
  body: tuple({ sentOffset: integer(0), topicId: uuid, idHash: integer(0), holder }),
};

/** The record that has an id, as its senders see it. */
export type Holder = Infer<typeof holder>;
export type Drop = Infer<typeof dropKind.body>;

/** The fields of a holder whose envelope does not exist, or is hidden. */
export const NO_ENVELOPE = { offset: 0, token: "", deliverAt: -1 } as const;

export const idHashOf = (recordId: string): number => murmur2(textBytes(recordId)) >>> 0;

/** @param entry a waiting record or a receipt */
export function holderOf(entry: EntryHead): Holder {
  const { checksum = null, dueAtMs, label, partition } = entry;
  if (label?.isDuplicate === true) {
    return { ...NO_ENVELOPE, partition, checksum: label.checksum };
  }
  const { offset, token } = originOf(entry);
  const deliverAt = label?.kind === "receipt" ? label.wasDueAt : dueAtMs;
  return { offset, token, partition, deliverAt, checksum };
}

/** @param first the entry that has the duplicate's id, or its own receipt if the topic has the id */
export function tombstoneOfDuplicate(duplicate: EntryHead, first: EntryHead): NewRecord {
  const value = encodeRecordValue(dropKind, {
    sentOffset: originOf(duplicate).offset,
    topicId: duplicate.topicId,
    idHash: idHashOf(duplicate.label?.name ?? ""),
    holder: holderOf(first),
  });
  return tombstoneWith(duplicate, DUPLICATE_HEADER, value);
}

/** Returns undefined if the tombstone does not end a duplicate. */
export function dropIn({ headers }: DecodedRecord): Drop | undefined {
  const value = headers.find(({ key }) => key === DUPLICATE_HEADER)?.value;
  if (!value) {
    return undefined;
  }
  const { body, type, version } = openRecordValue(value);
  if (type !== dropKind.type || version > dropKind.version) {
    throw new MillraceError("UNSUPPORTED_VERSION", "a newer release wrote the delay log");
  }
  return body.as(dropKind.body, "duplicate");
}
