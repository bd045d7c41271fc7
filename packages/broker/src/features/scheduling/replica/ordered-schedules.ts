// The schedules of a partition in the order of their ids, so that a page costs what it returns.

import type { Offset } from "@millrace/protocol";
import { Budget, firstIndexWhere } from "@millrace/runtime";

/** A change moves at most this many entries. */
const CHUNK_ENTRIES = new Budget("delay.schedules.chunk", 1_024);

interface Keyed {
  readonly id: string;
  /** Orders those with one id. */
  readonly offset: Offset;
}

export class OrderedSchedules<Item extends Keyed> {
  /** No chunk is empty. */
  readonly #chunks: Item[][] = [];

  add(item: Item): void {
    const [at, index] = this.#placeOf(item);
    const chunk = this.#chunks[at];
    if (chunk === undefined) {
      this.#chunks.push([item]);
      return;
    }
    chunk.splice(index, 0, item);
    if (chunk.length > CHUNK_ENTRIES.limit) {
      this.#chunks.splice(at + 1, 0, chunk.splice(chunk.length >> 1));
    }
  }

  /** The item must be there. */
  delete(item: Item): void {
    const [at, index] = this.#placeOf(item);
    const chunk = this.#chunks[at];
    chunk?.splice(index, 1);
    if (chunk?.length === 0) {
      this.#chunks.splice(at, 1);
    }
  }

  /**
   * Returns up to `limit` wanted items whose ids follow `after`. A mirror's copy may share its id with
   * a local schedule, so a page ends between two ids, and has at least one.
   * It yields after each chunk, because few items may be wanted.
   */
  *page(
    after: string,
    limit: number,
    isWanted: (item: Item) => boolean,
  ): Generator<void, { readonly items: Item[]; readonly hasMore: boolean }, undefined> {
    const items: Item[] = [];
    for (let from: Keyed = { id: after, offset: Number.POSITIVE_INFINITY }; ;) {
      const [at, index] = this.#placeOf(from);
      const rest = this.#chunks[at]?.slice(index) ?? [];
      for (const item of rest) {
        if (!isWanted(item)) {
          continue;
        }
        if (items.length >= limit && item.id !== (items[0] ?? item).id) {
          return { items: items.filter(({ id }) => id !== item.id), hasMore: true };
        }
        items.push(item);
      }
      const last = rest.at(-1);
      if (last === undefined) {
        return { items, hasMore: false };
      }
      // It pauses only between two ids, because a schedule that is replaced meanwhile gets a higher offset.
      const isIdOver = this.#chunks[at + 1]?.[0]?.id !== last.id;
      from = { id: last.id, offset: isIdOver ? Number.POSITIVE_INFINITY : last.offset + 1 };
      if (isIdOver) {
        yield;
      }
    }
  }

  /** Returns the chunk and the index at which the key is, or belongs. */
  #placeOf({ id, offset }: Keyed): [number, number] {
    const chunks = this.#chunks;
    const isReached = (item: Keyed | undefined): boolean =>
      item === undefined || item.id > id || (item.id === id && item.offset >= offset);
    const at = firstIndexWhere(Math.max(0, chunks.length - 1), (each) =>
      isReached(chunks[each]?.at(-1)),
    );
    const chunk = chunks[at] ?? [];
    return [at, firstIndexWhere(chunk.length, (index) => isReached(chunk[index]))];
  }
}
