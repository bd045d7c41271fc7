// Collects the record ids of a produced batch while it is validated.

import { ProtocolError } from "@millrace/protocol";
import {
  BATCH_RECORD_IDS_MAX,
  type IdPlace,
  RECORD_ID_BYTES_MAX,
  type RecordIdCollector,
  readIdMark,
} from "@millrace/protocol/internal";
import type { BrokerIds } from "./broker-ids.js";
import type { IdSender } from "./id-sender.js";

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
    return (
      this.hashes.length > 1 &&
      new Float64Array(this.hashes).sort().some((hash, at, all) => at > 0 && hash === all[at - 1])
    );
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
