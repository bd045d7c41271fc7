// The controls that keep their choice in the page's address: tabs, and the filter of a list.

import type { JSX } from "preact";
import { link, route, setQuery } from "../data/router.js";
import { Button } from "./bits.js";

/** A tab's label, and its step in the address. The first tab has none. */
type Tab = readonly [label: string, step: string | undefined, ...rest: unknown[]];

export function Tabs(props: {
  readonly label: string;
  /** The address of the first tab. */
  readonly path: readonly string[];
  readonly tabs: readonly Tab[];
  readonly current: string | undefined;
}): JSX.Element {
  const { current, path, tabs } = props;
  return (
    <nav class="tabs" aria-label={props.label}>
      {tabs.map(([label, step]) => (
        <a
          key={label}
          href={link(step === undefined ? path : [...path, step])}
          aria-current={step === current ? "page" : undefined}
        >
          {label}
        </a>
      ))}
    </nav>
  );
}

export const NameFilter = ({ of }: { readonly of: string }): JSX.Element => (
  <input
    id="search"
    type="search"
    aria-label={`Filter ${of} by name`}
    placeholder="Filter"
    value={route.value.query.get("q") ?? ""}
    onInput={(event) => setQuery({ q: event.currentTarget.value })}
  />
);

interface PagesProps {
  readonly of: string;
  /** From 0. */
  readonly page: number;
  readonly hasNext: boolean;
  readonly onPage: (page: number) => void;
}

export function Pages({ hasNext, of, onPage, page }: PagesProps): JSX.Element | null {
  return page === 0 && !hasNext ? null : (
    <nav class="actions" aria-label={`Pages of ${of}`}>
      <Button disabled={page === 0} onClick={() => onPage(page - 1)}>
        Previous
      </Button>
      <Button disabled={!hasNext} onClick={() => onPage(page + 1)}>
        Next
      </Button>
      <span class="quiet">Page {page + 1}</span>
    </nav>
  );
}
