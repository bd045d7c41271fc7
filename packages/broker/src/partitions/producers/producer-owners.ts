// The owners of producer ids. A log takes a sequence number that it has seen for a repetition: who
// wrote under another's id could make that one's next records vanish, acknowledged. So the first
// who writes under an id here keeps it.

import type { ClusterMetadata } from "@millrace/controller";
import type { ProducerId } from "@millrace/protocol";

/** Ids that are remembered: of one writer, and of all. */
const OWN_MAX = 10_000;
const ALL_MAX = 100_000;

interface Own {
  /** A ring. */
  readonly ids: ProducerId[];
  next: number;
}

export class ProducerOwners {
  readonly #controller: Pick<ClusterMetadata, "image">;
  readonly #owners = new Map<ProducerId, string>();
  readonly #own = new Map<string, Own>();

  constructor(controller: Pick<ClusterMetadata, "image">) {
    this.#controller = controller;
  }

  /** Returns why this writer may not use the id; undefined if it may, or if there is no id (-1). */
  problem(id: ProducerId, writer: string): string | undefined {
    if (id < 0) {
      return undefined;
    }
    const { firstProducerId, nextProducerId } = this.#controller.image;
    if (id < firstProducerId || id >= nextProducerId) {
      return `the producer id ${id} was never issued`;
    }
    const owner = this.#owners.get(id);
    return owner === undefined || owner === writer
      ? undefined
      : `the id ${id} belongs to another user or token: ask for one of your own`;
  }

  /** The writer has written under the id. */
  keep(id: ProducerId, writer: string): void {
    if (id < 0 || this.#owners.has(id)) {
      return;
    }
    if (this.#owners.size >= ALL_MAX) {
      this.#forgetHalf();
    }
    const own = this.#own.getOrInsertComputed(writer, () => ({ ids: [], next: 0 }));
    const oldest = own.ids[own.next];
    if (oldest !== undefined) {
      this.#owners.delete(oldest);
    }
    own.ids[own.next] = id;
    own.next = (own.next + 1) % OWN_MAX;
    this.#owners.set(id, writer);
  }

  /** Those of the writers that came first. */
  #forgetHalf(): void {
    for (const [writer, { ids }] of this.#own) {
      if (this.#owners.size <= ALL_MAX / 2) {
        return;
      }
      this.#own.delete(writer);
      for (const id of ids) {
        this.#owners.delete(id);
      }
    }
  }
}
