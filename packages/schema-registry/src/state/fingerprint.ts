// The identity of a schema: equal contents have equal fingerprints, in every cluster.

import { createTextEncoder } from "@millrace/runtime";
import { alphabetically } from "@millrace/schema-formats";
import { isFields } from "./fields.js";
import type { Content } from "./records.js";
import { referencedSubject } from "./subject-names.js";

export interface Hashing {
  sha256(bytes: Uint8Array): Uint8Array;
}

const encoder = createTextEncoder();
const hexDigits = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, "0"));

const withSortedKeys = (_: string, value: unknown): unknown =>
  isFields(value)
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => alphabetically(a, b)))
    : value;

export const stableJson = (value: unknown): string => JSON.stringify(value ?? null, withSortedKeys);

/**
 * Returns a hash in the form of a UUID, which is also the `guid` of a new schema.
 * @param subject the subject that holds the content, whose context its references depend on
 */
export function fingerprintOf(content: Content, subject: string, hashing: Hashing): string {
  const { metadata, ruleSet, schema, schemaType } = content;
  const references = content.references.map((each) => [
    each.name,
    referencedSubject(each.subject, subject),
    each.version,
  ]);
  const head = stableJson([schemaType, references, metadata, ruleSet]);
  const hash = hashing.sha256(encoder.encode(head + schema));
  const digits = Array.from(hash.subarray(0, 16), (byte) => hexDigits[byte]);
  return [4, 2, 2, 2, 6].map((bytes) => digits.splice(0, bytes).join("")).join("-");
}
