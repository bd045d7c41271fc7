// A binary min-heap of due entries, ordered by time and then by key.

import type { DueEntry } from "./store.js";

const precedes = (a: DueEntry, b: DueEntry): boolean =>
  a.dueAt < b.dueAt || (a.dueAt === b.dueAt && a.key < b.key);

export class TimerHeap {
  readonly #items: DueEntry[] = [];

  get size(): number {
    return this.#items.length;
  }

  peek(): DueEntry | undefined {
    return this.#items[0];
  }

  push(item: DueEntry): void {
    const items = this.#items;
    let index = items.length;
    while (index > 0 && precedes(item, items[(index - 1) >> 1] as DueEntry)) {
      items[index] = items[(index - 1) >> 1] as DueEntry;
      index = (index - 1) >> 1;
    }
    items[index] = item;
  }

  pop(): void {
    const items = this.#items;
    const last = items.pop();
    if (last === undefined || items.length === 0) {
      return;
    }
    let index = 0;
    for (let child = 1; child < items.length; child = 2 * index + 1) {
      const right = items[child + 1];
      if (right !== undefined && precedes(right, items[child] as DueEntry)) {
        child++;
      }
      if (!precedes(items[child] as DueEntry, last)) {
        break;
      }
      items[index] = items[child] as DueEntry;
      index = child;
    }
    items[index] = last;
  }
}
