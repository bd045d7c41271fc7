// Chooses the id of a new schema. An id has one meaning in every cluster that shares records. A
// restored cluster or a mirror does not know all ids that its origin has issued, so it continues in
// a range of its own: far beyond the highest known id, at a distance that its range's name decides.

import { createTextEncoder } from "@millrace/runtime";
import { ID_MAX } from "../limits.js";
import type { RegistryRecord } from "../state/records.js";
import type { Call } from "./call.js";

/** The gap is a share of the ids that are left: at first from 1 million to 34 million. */
const GAP_SHARE_MIN = 1 / 2048;
const GAP_SHARE_SPREAD = 1 / 64;

const encoder = createTextEncoder();

function gapEnd({ hashing, state }: Call, name: string): number {
  const hash = hashing.sha256(encoder.encode(name)).subarray(0, 4);
  const fraction = hash.reduce((sum, byte) => sum * 256 + byte, 0) / 2 ** 32;
  const share = GAP_SHARE_MIN + fraction * GAP_SHARE_SPREAD;
  return state.maxId + Math.floor((ID_MAX - state.maxId) * share);
}

/** Returns the next id, and the records that must precede its schema. */
export function nextId(call: Call): { id: number; records: RegistryRecord[] } {
  const { idRange: known, maxId } = call.state;
  const name = call.idRange ?? known?.name;
  if (name === undefined) {
    return { id: maxId + 1, records: [] };
  }
  let id = (known?.name === name ? known.lastId : gapEnd(call, name)) + 1;
  while ([...call.state.withId(id)].length > 0) {
    id++;
  }
  return {
    id,
    records: [{ kind: "maxId", value: Math.max(maxId, id), range: { name, lastId: id } }],
  };
}
