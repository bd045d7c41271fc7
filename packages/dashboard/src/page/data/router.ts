// Where the page is: a path and a query behind the `#`, so that every view is a link, works behind
// a proxy's path, and stays out of access logs.

import { signal } from "@preact/signals";
import { useState } from "preact/hooks";

export interface Route {
  readonly path: readonly string[];
  readonly query: URLSearchParams;
}

export type Query = Readonly<Record<string, string | number | undefined>>;

export function parseHash(hash: string): Route {
  const [path = "", query = ""] = hash.replace(/^#\/?/, "").split("?");
  return {
    path: path.split("/").filter(Boolean).map(decoded),
    query: new URLSearchParams(query),
  };
}

/** The address may be typed by hand. */
function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** The link to a view. Entries of the query that are undefined or empty are left out. */
export function link(path: readonly (string | number)[], query: Query = {}): string {
  const entries = Object.entries(query).filter(([, value]) => value !== undefined && value !== "");
  const search = new URLSearchParams(entries.map(([name, value]) => [name, String(value)]));
  const text = search.toString();
  return `#/${path.map((part) => encodeURIComponent(part)).join("/")}${text === "" ? "" : `?${text}`}`;
}

export const route = signal(parseHash(location.hash));

addEventListener("hashchange", () => {
  route.value = parseHash(location.hash);
});

export function go(href: string): void {
  location.hash = href;
}

/** Changes the query of the view, without a step in the browser's history. */
export function setQuery(change: Query): void {
  const { path, query } = parseHash(location.hash);
  // The address changes before its event comes. The change was meant for the view that is leaving.
  if (link(path) !== link(route.value.path)) {
    return;
  }
  const next = link(path, { ...Object.fromEntries(query), ...change });
  history.replaceState(null, "", next);
  route.value = parseHash(next);
}

/** A state that belongs to the entry in the browser's history, so that Back returns to it. */
export function useEntryState<T>(name: string, initial: T): readonly [T, (value: T) => void] {
  const [value, setValue] = useState<T>(history.state?.[name] ?? initial);
  const change = (next: T): void => {
    history.replaceState({ ...history.state, [name]: next }, "");
    setValue(next);
  };
  return [value, change];
}
