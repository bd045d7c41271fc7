// Lets the callers of one microtask share a call. It begins after all of them have asked, so none gets
// an older answer than a call of its own would give.

export interface MergedCall<Item, Result> {
  /** Complete once the call has begun. */
  readonly items: readonly Item[];
  readonly result: Promise<Result>;
}

export class MergedCalls<Item, Result> {
  readonly #unsent = new Map<string, { items: Item[]; result: Promise<Result> }>();

  /** @param call only that of the key's first caller runs */
  add(
    key: string,
    item: Item,
    call: (items: readonly Item[]) => Promise<Result>,
  ): MergedCall<Item, Result> {
    let unsent = this.#unsent.get(key);
    if (unsent === undefined) {
      const items: Item[] = [];
      const result = Promise.resolve().then(() => {
        this.#unsent.delete(key);
        return call(items);
      });
      unsent = { items, result };
      this.#unsent.set(key, unsent);
    }
    unsent.items.push(item);
    return unsent;
  }
}
