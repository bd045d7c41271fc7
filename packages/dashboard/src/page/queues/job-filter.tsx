// The filter of a list of jobs, which the page's address holds.

import type { JSX } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { link, type Query, route, setQuery } from "../data/router.js";
import { KeyPreview } from "../records/bytes-preview.js";
import { keyIn } from "../records/key-link.js";
import { Button } from "../ui/bits.js";
import type { JobFilter } from "./job-pages.js";

export function jobFilter(): JobFilter {
  const { query } = route.value;
  const key = keyIn(query);
  return {
    text: query.get("q") ?? "",
    key: typeof key === "string" ? new TextEncoder().encode(key) : key,
    wait: query.get("wait") ?? undefined,
  };
}

/** The part of the address that another state's tab keeps. */
export const filterQuery = (): Query =>
  Object.fromEntries(
    ["q", "key", "hex"].map((name) => [name, route.value.query.get(name) ?? undefined]),
  );

/** Differs between any two filters. */
export const filterName = (): string => link([], { ...filterQuery(), wait: jobFilter().wait });

/** Completes "the jobs that …". */
export function filterText({ key, text, wait }: JobFilter): JSX.Element {
  const parts = [
    key && (
      <>
        have exactly the key{" "}
        <b>
          <KeyPreview bytes={key} length={80} />
        </b>
      </>
    ),
    wait !== undefined && <>wait for “{wait}”</>,
    text !== "" && <>match “{text}”</>,
  ].filter(Boolean);
  return <>{parts.map((part, index) => [index > 0 && " and ", part])}</>;
}

export function JobSearch(): JSX.Element {
  const filter = jobFilter();
  const submit = (event: SubmitEvent & { readonly currentTarget: HTMLFormElement }): void => {
    event.preventDefault();
    setQuery({ q: event.currentTarget.querySelector("input")?.value.trim() });
  };
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (input.current) {
      input.current.value = filter.text;
    }
  }, [route.value]);
  return (
    <>
      <form class="job-search" onSubmit={submit}>
        <input
          ref={input}
          id="search"
          type="search"
          aria-label="Search jobs"
          placeholder="Id, key, error, wait or value"
          defaultValue={filter.text}
        />
        <Button type="submit">Search</Button>
      </form>
      {(filter.key ?? filter.wait) !== undefined && (
        <p class="job-text">
          Only the jobs that {filterText({ ...filter, text: "" })}.{" "}
          <Button look="link" onClick={() => setQuery({ key: "", hex: "", wait: "" })}>
            Show all
          </Button>
        </p>
      )}
    </>
  );
}
