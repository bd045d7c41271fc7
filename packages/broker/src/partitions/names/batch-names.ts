// Collects the names of a produced batch while it is validated, so that the index need not read it.

import { nameKinds, type RecordNameCollector } from "@millrace/protocol";
import { type NameHash, PendingNames } from "@millrace/storage";
import { demandPlacement, type KeyPlacement } from "./key-placement.js";

interface HashedIds {
  lastHashAt(index: number): number | undefined;
}

export class BatchNames extends PendingNames implements RecordNameCollector {
  /** Whether a record is a copy, a delayed job or a dead letter. A result is a copy. */
  hasAliases = false;
  /** Whether the batch has changed since its validation. The index then reads it. */
  isOutdated = false;
  /** Present if the topic has `key.index`. */
  readonly placement: KeyPlacement | undefined;
  readonly #hash: NameHash;
  readonly #sent: HashedIds | undefined;

  /** @param sent sees each record first, so most ids need no second hashing */
  constructor(hash: NameHash, sent: HashedIds | undefined, placement?: KeyPlacement) {
    super();
    this.placement = placement;
    this.#hash = hash;
    this.#sent = sent;
  }

  add(name: Uint8Array, kind: number, index: number): void {
    if (kind === nameKinds.key && this.placement !== undefined) {
      demandPlacement(name, this.placement);
    }
    const known = kind === nameKinds.id ? this.#sent?.lastHashAt(index) : undefined;
    this.addHash(known ?? this.#hash.of(name, kind), index);
    this.hasAliases ||= kind === nameKinds.alias || kind === nameKinds.letter;
  }
}
