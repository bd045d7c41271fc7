// Collects the record ids of a produced batch while it is validated.

import {
  BATCH_RECORD_IDS_MAX,
  type IdPlace,
  ProtocolError,
  RECORD_ID_BYTES_MAX,
  type RecordIdCollector,
  readIdMark,
} from "@millrace/protocol";
import type { BrokerIds } from "./broker-ids.js";
import type { IdSender } from "./id-sender.js";

/** Puts the hashes into a table that stays half empty, which is several times quicker than a `Set`. */
function mayRepeat(hashes: readonly number[]): boolean {
  const shift = Math.clz32(hashes.length) - 1;
  /** Each slot has a hash's place plus one. */
  const slots = new Int32Array(1 << (32 - shift));
  // Colliding hashes count as equal before they take more than linear time.
  let stepsLeft = 4 * slots.length;
  for (let place = 0; place < hashes.length; place++) {
    const hash = hashes[place] as number;
    let slot = hash >>> shift;
    for (; slots[slot] !== 0; slot = (slot + 1) & (slots.length - 1)) {
      if (hashes[(slots[slot] as number) - 1] === hash || stepsLeft-- === 0) {
        return true;
      }
    }
    slots[slot] = place + 1;
  }
  return false;
}

export class SentIds implements RecordIdCollector {
  readonly sender: IdSender;
  /** The places of the records with ids in the batch, and the hash of each id. */
  readonly indexes: number[] = [];
  readonly hashes: number[] = [];
  /** All hashes under which the index may have a record that one of these repeats. */
  readonly probes: number[] = [];
  /** Whether a repeat of one of the records may go to any partition. */
  isPlacedAtRandom = false;
  /** Whether a record has an id that another sender chose. `hashes` lacks those. */
  hasCopies = false;
  readonly #broker: BrokerIds;

  constructor(broker: BrokerIds, sender: IdSender) {
    this.#broker = broker;
    this.sender = sender;
  }

  /** Whether two of the ids may be equal. */
  get hasEqualHashes(): boolean {
    return this.hashes.length > 1 && mayRepeat(this.hashes);
  }

  /** Returns the hash of a record's id, if that is the last id so far. */
  lastHashAt(index: number): number | undefined {
    const last = this.indexes.length - 1;
    return last >= 0 && this.indexes[last] === index ? this.hashes[last] : undefined;
  }

  add(id: Uint8Array, record: IdPlace): void {
    const { hasKey, index } = record;
    if (this.sender === "kafka" && readIdMark(record, id) !== undefined) {
      this.hasCopies = true;
      return;
    }
    if (id.length === 0 || id.length > RECORD_ID_BYTES_MAX) {
      const message = `the id of record ${index} in the batch has ${id.length} bytes; a record id takes 1 to ${RECORD_ID_BYTES_MAX}`;
      throw new ProtocolError("INVALID_RECORD", message);
    }
    if (this.hashes.length === BATCH_RECORD_IDS_MAX) {
      const message = `a batch takes ${BATCH_RECORD_IDS_MAX} record ids: send fewer records at once`;
      throw new ProtocolError("MESSAGE_TOO_LARGE", message);
    }
    const hash = this.#broker.hash(id);
    this.indexes.push(index);
    this.hashes.push(hash);
    this.isPlacedAtRandom ||= this.sender === "kafka" && !hasKey;
    const mark = this.sender === "http" ? readIdMark(record, id) : undefined;
    const digest = mark?.rule === "request" ? mark.digest : undefined;
    this.probes.push(hash, this.#broker.requestHash(id, hash, digest));
  }
}
