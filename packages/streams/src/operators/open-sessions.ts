// The open sessions of one key, as a B-tree by time, so that a record reads and writes few of them.
//
//   KEY           the root, which is due when the first session closes
//   #NUMBER|KEY   a page, as a reserved key
//
// A page is a JSON list, either of sessions `[START, END, RESULT]` or of links `[START, END, NUMBER]`
// to further pages. A root of sessions is such a list, too. A root of links is `{ pages, links }`,
// which a release without pages fails to read; `pages` counts the numbers that are used up.

import type { OperatorState } from "../state/operator-state.js";
import { reservedKey } from "../state/packed.js";

const PAGE_ITEMS_MAX = 16;

export type Span = readonly [start: number, end: number];
export type Session = readonly [...Span, result: string];
type Link = readonly [...Span, page: number];
type Page = readonly Session[] | readonly Link[];

const hasLinks = (page: Page): page is readonly Link[] => typeof page[0]?.[2] === "number";
const overlaps = ([start, end]: Session | Link, [from, to]: Span): boolean =>
  start <= to && end >= from;

export class OpenSessions {
  readonly #state: OperatorState;
  readonly #id: string;
  readonly #closesAfterMs: number;
  #root: Page;
  #pages: number;

  constructor(state: OperatorState, id: string, closesAfterMs: number) {
    const stored = JSON.parse(state.get(id) ?? "[]");
    this.#state = state;
    this.#id = id;
    this.#closesAfterMs = closesAfterMs;
    this.#root = stored.links ?? stored;
    this.#pages = stored.pages ?? 0;
  }

  /** Returns the sessions that overlap a span, in the order of time. */
  within(span: Span, page = this.#root): Session[] {
    return hasLinks(page)
      ? page.flatMap((link) => (overlaps(link, span) ? this.within(span, this.#load(link)) : []))
      : page.filter((session) => overlaps(session, span));
  }

  /** Returns the page that begins with the first session. */
  earliest(page = this.#root): readonly Session[] {
    return hasLinks(page) ? this.earliest(this.#load(page[0] as Link)) : page;
  }

  /** Removes the first session, which must exist. */
  shift(): Session {
    const session = this.earliest()[0] as Session;
    this.replace([session[0], session[1]], []);
    return session;
  }

  /** Replaces the sessions that overlap a span by others that lie in it. */
  replace(span: Span, added: readonly Session[]): void {
    let root = this.#edit(this.#root, span, added);
    while (root.length > PAGE_ITEMS_MAX) {
      root = this.#store(this.#pages++, root);
    }
    while (hasLinks(root) && root.length === 1) {
      const link = root[0] as Link;
      root = this.#load(link);
      this.#state.delete(this.#keyOf(link[2]));
    }
    this.#root = root;
    const [first] = this.earliest();
    if (first === undefined) {
      this.#state.delete(this.#id);
    } else {
      const content = hasLinks(root) ? { pages: this.#pages, links: root } : root;
      this.#state.set(this.#id, JSON.stringify(content), first[1] + this.#closesAfterMs);
    }
  }

  /** Stores the changed pages below a page, and returns its new content. */
  #edit(page: Page, span: Span, added: readonly Session[]): Page {
    const [from, to] = span;
    if (!hasLinks(page)) {
      const before = page.filter(([, end]) => end < from);
      return [...before, ...added, ...page.filter(([start]) => start > to)];
    }
    const target = page.find(([, end]) => end >= from) ?? page.at(-1);
    return page.flatMap((link) =>
      link === target || overlaps(link, span)
        ? this.#store(link[2], this.#edit(this.#load(link), span, link === target ? added : []))
        : [link],
    );
  }

  /** Stores a page's content, split over new pages if it is too long, and returns the links. */
  #store(number: number, page: Page): Link[] {
    if (page.length === 0) {
      this.#state.delete(this.#keyOf(number));
      return [];
    }
    if (page.length > PAGE_ITEMS_MAX) {
      const half = page.length >> 1;
      const links = this.#store(number, page.slice(0, half));
      return [...links, ...this.#store(this.#pages++, page.slice(half))];
    }
    this.#state.set(this.#keyOf(number), JSON.stringify(page));
    return [[(page[0] as Link)[0], (page.at(-1) as Link)[1], number]];
  }

  #load([, , number]: Link): Page {
    return JSON.parse(this.#state.get(this.#keyOf(number)) as string);
  }

  #keyOf(number: number): string {
    return reservedKey(`${number}|${this.#id}`);
  }
}
