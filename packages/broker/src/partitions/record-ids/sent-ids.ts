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
  /** The hash of each id, by its record's index; undefined for a batch without ids. */
  hashes: Map<number, number> | undefined;
  /** The hashes of the ids together with their HTTP request. */
  requestHashes: number[] | undefined;
  /** Whether a repeat of one of the records may go to any partition. */
  isPlacedAtRandom = false;
  /** Whether a record has an id that another sender chose. `hashes` lacks those. */
  hasCopies = false;
  readonly #broker: BrokerIds;

  constructor(broker: BrokerIds, sender: IdSender) {
    this.#broker = broker;
    this.sender = sender;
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
    this.hashes ??= new Map();
    if (this.hashes.size === BATCH_RECORD_IDS_MAX) {
      const message = `a batch takes ${BATCH_RECORD_IDS_MAX} record ids: send fewer records at once`;
      throw new ProtocolError("MESSAGE_TOO_LARGE", message);
    }
    this.hashes.set(index, this.#broker.hash(id));
    this.isPlacedAtRandom ||= this.sender === "kafka" && !hasKey;
    const mark = this.sender === "http" ? readIdMark(record, id) : undefined;
    if (mark?.rule === "request") {
      this.requestHashes ??= [];
      this.requestHashes.push(this.#broker.requestHash(id, mark.digest));
    }
  }
}
