// A call that gives its caller nothing to wait for copies the bytes, because the caller may reuse them.

import { isMade, type RecordInput } from "@millrace/protocol";
import type { ProducerRecord } from "../producer-record.js";
import { optionalFields } from "./record-fields.js";

type Content = RecordInput["value"];

interface Contents {
  readonly key?: Content | undefined;
  readonly value: Content;
  readonly headers?: RecordInput["headers"];
}

/** A `Buffer`'s own `slice` would return a view. */
export const copyOf = (content: Content): Content =>
  content === null || typeof content === "string" ? content : new Uint8Array(content);

/** Returns the record with its own key, value and headers. */
export function withCopiedBytes<Given extends Contents>(record: Given, copy = copyOf): Given {
  const headers = record.headers?.map((header) =>
    isMade(header) ? header : { key: header.key, value: copy(header.value) },
  );
  return { ...record, key: copy(record.key ?? null), value: copy(record.value), headers };
}

/** Returns a copy of a valid record as its sender wrote it, for code that reads it later. */
export function snapshotOf(input: ProducerRecord): ProducerRecord {
  // The fields of a record that was read are getters, which a spread leaves out.
  const names = (["topic", "value", ...optionalFields] as const).filter(
    (name) => input[name] !== undefined,
  );
  const fieldsOf = (record: typeof input): object =>
    Object.fromEntries(names.map((name) => [name, record[name]]));
  return { ...input, ...fieldsOf(withCopiedBytes({ ...input, ...fieldsOf(input) })) };
}
