// Divides a request whose entries are independent into slices, which are requests of the same API,
// and joins their responses. Pure.

import { longListEntries, SLICE_ENTRIES } from "./slices.js";

type Fields = Readonly<Record<string, unknown>>;

/** A list of a request whose entries succeed or fail alone. */
export interface SlicedList<Request> {
  readonly list: keyof Request & string;
  /** The response's list, which has at most one answer for each entry, in order. Default: `list`. */
  readonly answers?: string;
  /** The list within an entry, such as a topic's partitions. The entry then has exactly one answer. */
  readonly inner?: string;
  /**
   * Keeps the entries of one name in one slice, so that the handler sees each repeat. Repeats that
   * are a long list by themselves fill several slices.
   */
  readonly nameOf?: (entry: never) => string;
}

export interface Slice<Request> {
  readonly request: Request;
  readonly of: SlicedList<Request>;
  /** The position of each entry in the whole request's list. */
  readonly indexes: readonly number[];
}

export const byName = ({ name }: { readonly name: string }): string => name;
export const byItself = (name: string): string => name;

const listIn = (fields: unknown, name: string | undefined): readonly unknown[] =>
  (name === undefined ? undefined : ((fields as Fields)[name] as readonly unknown[] | null)) ?? [];

/** Counts the entries of the lists, and those of their inner lists. */
export function entriesIn<Request>(
  request: Request,
  lists: readonly SlicedList<Request>[],
): number {
  let count = 0;
  for (const { inner, list } of lists) {
    const entries = listIn(request, list);
    count += entries.length;
    for (const entry of inner === undefined ? [] : entries) {
      count += listIn(entry, inner).length;
    }
  }
  return count;
}

/** Yields the slices of each list in turn. In a slice, the other lists are empty. */
export function* slicesOf<Request>(
  request: Request,
  lists: readonly SlicedList<Request>[],
): Generator<Slice<Request>, void, void> {
  const emptied = { ...request, ...Object.fromEntries(lists.map(({ list }) => [list, []])) };
  for (const of of lists) {
    let taken: Piece[] = [];
    let count = 0;
    const take = (): Slice<Request> => {
      const pieces = taken.sort((one, other) => one.index - other.index);
      taken = [];
      count = 0;
      const entries = pieces.map(({ entry }) => entry);
      const indexes = pieces.map(({ index }) => index);
      return { request: { ...emptied, [of.list]: entries }, of, indexes };
    };
    for (const group of groupsOf(listIn(request, of.list), of)) {
      for (const piece of group) {
        taken.push(piece);
        count += Math.max(1, listIn(piece.entry, of.inner).length);
      }
      if (count >= SLICE_ENTRIES.limit) {
        yield take();
      }
    }
    if (taken.length > 0) {
      yield take();
    }
  }
}

/** An entry, or a copy of it with a part of its inner list. */
interface Piece {
  readonly index: number;
  readonly entry: unknown;
}

/** Yields the pieces that must stay in one slice. */
function* groupsOf<Request>(
  entries: readonly unknown[],
  { inner, nameOf }: SlicedList<Request>,
): Generator<readonly Piece[], void, void> {
  if (nameOf !== undefined) {
    const pieces = entries.map((entry, index) => ({ index, entry }));
    for (const repeats of Map.groupBy(pieces, ({ entry }) => nameOf(entry as never)).values()) {
      yield* evenParts(repeats, longListEntries());
    }
    return;
  }
  const { limit } = SLICE_ENTRIES;
  for (const [index, entry] of entries.entries()) {
    const parts = listIn(entry, inner);
    if (inner === undefined || parts.length <= limit) {
      yield [{ index, entry }];
      continue;
    }
    for (let from = 0; from < parts.length; from += limit) {
      yield [{ index, entry: { ...(entry as Fields), [inner]: parts.slice(from, from + limit) } }];
    }
  }
}

/** The parts are equally long, so that the last one is no single entry that hides its repeats. */
function* evenParts<T>(items: readonly T[], maxLength: number): Generator<T[], void, void> {
  const count = Math.ceil(items.length / maxLength);
  const startOf = (part: number): number => Math.floor((part * items.length) / count);
  for (let part = 0; part < count; part++) {
    yield items.slice(startOf(part), startOf(part + 1));
  }
}

/**
 * Collects the responses to the slices of one request. The answers get the order of the entries.
 * Other lists are united, and other fields come from the last slice.
 */
export class JoinedResponse<Request, Response> {
  /** For each list of the request: its answers by the position of their entries, with holes. */
  readonly #answers = new Map<SlicedList<Request>, unknown[]>();
  /** For each other list of the response: its distinct entries. */
  readonly #others = new Map<string, Map<string, unknown>>();
  #last: Response | undefined;

  /** Takes the responses in the order of their slices. */
  add({ indexes, of }: Slice<Request>, response: Response): void {
    this.#last = response;
    const answers = this.#answers.getOrInsert(of, []);
    for (const [name, list] of listsOf(bodyOf(response))) {
      if (name === (of.answers ?? of.list)) {
        for (const [at, answer] of list.entries()) {
          const index = indexes[at] as number;
          answers[index] = index in answers ? extended(answers[index], answer) : answer;
        }
      } else {
        const others = this.#others.getOrInsertComputed(name, () => new Map<string, unknown>());
        for (const item of list) {
          others.set(JSON.stringify(item), item);
        }
      }
    }
  }

  /** Returns the response to the whole request. It is undefined if the client expects none. */
  finish(): Response {
    const last = this.#last as Response;
    if (last === undefined) {
      return last;
    }
    const lists: Record<string, unknown[]> = {};
    for (const [name, items] of this.#others) {
      lists[name] = [...items.values()];
    }
    for (const [{ list, answers: name = list }, answers] of this.#answers) {
      lists[name] = (lists[name] ?? []).concat(answers.filter(() => true));
    }
    const body = { ...(bodyOf(last) as Fields), ...lists };
    return (bodyOf(last) === last ? body : { ...last, body }) as Response;
  }
}

/** Returns the part with the lists and the error codes. Native responses wrap it, beside their records. */
export const bodyOf = (response: unknown): unknown =>
  (response as { readonly body?: unknown } | undefined)?.body ?? response;

const listsOf = (fields: unknown): [name: string, list: unknown[]][] =>
  Object.entries(fields ?? {}).filter((field): field is [string, unknown[]] =>
    Array.isArray(field[1]),
  );

/** Appends the inner answers of an entry's next piece to those of its earlier ones. */
function extended(answer: unknown, next: unknown): unknown {
  for (const [name, list] of listsOf(next)) {
    (listIn(answer, name) as unknown[]).push(...list);
  }
  return answer;
}
