// The identity of a record, which is the same whenever that record comes again, and differs for any other.
//
// Offsets do not serve, because a restore gives them out again. Record ids do not either, because debounces
// and unique jobs reuse them.

import { createHash } from "node:crypto";
import { hasInheritedKey, originOf } from "@millrace/protocol";
import type { ConsumerRecord } from "millrace";

export const HASH_BYTES = 16;

function hashOf(parts: readonly (string | Uint8Array | null)[]): string {
  const hash = createHash("sha256");
  for (const part of parts) {
    hash.update(`${part === null ? -1 : Buffer.byteLength(part)}:`).update(part ?? "");
  }
  return hash.digest().toString("hex", 0, HASH_BYTES);
}

/** Stored rows depend on these bytes, so they never change. */
export function identityOf(record: ConsumerRecord): string {
  const { key, topic, value } = record;
  // A deploy that gives the children's queue a limit must not change their identities.
  return hashOf([topic, hasInheritedKey(record) ? null : key, value, originOf(record)]);
}

export const chosenIdentityOf = (topic: string, id: string): string => hashOf([topic, id]);

/**
 * The identity of a step's call begins with its job's, so a statement can tell which rows belong together.
 * @param step null for the handler outside its steps
 */
export const stepIdentityOf = (ofJob: string, step: string | null): string =>
  ofJob + hashOf([step]);
