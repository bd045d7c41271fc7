// Adds a part of another registry's records, with their ids. It never overwrites or removes.

import { refusal } from "../registry-error.js";
import { isFields } from "../state/fields.js";
import { recordOf } from "../state/record-codec.js";
import type { RegistryRecord } from "../state/records.js";
import { assertWritable, bodyOf, type Call, flag, type Plan } from "./call.js";
import { assertNoConflict } from "./register.js";

function isNew(call: Call, record: RegistryRecord): boolean {
  const { state } = call;
  if (record.kind === "maxId") {
    return record.value > state.maxId;
  }
  if (record.value === null) {
    return false;
  }
  if (record.kind !== "schema") {
    return !(record.kind === "mode" ? state.modes : state.configs).has(record.subject);
  }
  assertNoConflict(call, record.value);
  if (state.version(record.subject, record.version) !== undefined) {
    return false;
  }
  assertWritable({ ...call, subject: record.subject });
  return true;
}

/** The body is a part from `SchemaImport.parts`. With `validateOnly`, nothing is written. */
export async function importRecords(call: Call): Promise<Plan> {
  const { records: pairs } = bodyOf(call);
  const records = [];
  for (const pair of Array.isArray(pairs) ? pairs : [pairs]) {
    const [key, value] = Array.isArray(pair) ? pair : [];
    const record = isFields(key) && isFields(value) && recordOf(key, value, call.hashing);
    if (!record) {
      throw refusal("badRequest", '"records" must hold pairs of a key and a value');
    }
    if (isNew(call, record)) {
      // Compaction keeps only the last such record, so each carries this cluster's range.
      records.push(record.kind === "maxId" ? { ...record, range: call.state.idRange } : record);
    }
    await call.pause();
  }
  const added = records.filter(({ kind }) => kind === "schema").length;
  return { answer: added, records: flag(call, "validateOnly") ? [] : records };
}
