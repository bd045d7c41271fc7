// Narrows a list of dead letters by a group, a text and a cause.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { count } from "../../data/format.js";
import type { LetterCause } from "../../data/records.js";
import { setQuery } from "../../data/router.js";
import { LateInput } from "../../records/toolbar.js";
import { Select } from "../../ui/select.js";
import { shownCause } from "./shown-cause.js";

const CAUSES_SHOWN = 8;

export const totalOf = (rows: readonly LetterCause[]): number =>
  rows.reduce((sum, row) => sum + row.count, 0);

export function Filters(props: {
  readonly causes: readonly LetterCause[];
  readonly group: string;
  readonly text: string;
}): JSX.Element {
  const groups = [...new Set([...props.causes, props].flatMap(({ group }) => group || []))];
  return (
    <search class="toolbar">
      <Select
        label="Group"
        options={[["", "All groups"], ...groups.sort().map((group) => [group] as const)]}
        value={props.group}
        onChange={(group) => setQuery({ group })}
      />
      <LateInput
        class="search"
        id="search"
        label="Search in causes, keys, values and ids"
        placeholder="Cause, key, value or id"
        value={props.text}
        onChange={(q) => setQuery({ q })}
      />
    </search>
  );
}

/** The most frequent first; a click shows only those. */
export function Causes({
  causes,
  chosen,
}: {
  readonly causes: readonly LetterCause[];
  readonly chosen: string | undefined;
}): JSX.Element {
  const [most, setMost] = useState(CAUSES_SHOWN);
  const kinds = Array.from(
    Map.groupBy(causes, ({ kind }) => kind),
    ([kind, rows]) => ({ kind, total: totalOf(rows) }),
  ).sort((one, other) => other.total - one.total);
  return (
    <ul class="causes">
      {kinds
        .filter(({ kind }, index) => index < most || kind === chosen)
        .map(({ kind, total }) => (
          <li key={kind}>
            <button
              type="button"
              title={kind}
              aria-pressed={kind === chosen}
              onClick={() => setQuery({ cause: kind === chosen ? "" : kind })}
            >
              <b>{count(total)}</b> <span>{shownCause(kind)}</span>
            </button>
          </li>
        ))}
      {kinds.length > most && (
        <li>
          <button type="button" onClick={() => setMost(most + 10 * CAUSES_SHOWN)}>
            {count(kinds.length - most)} more…
          </button>
        </li>
      )}
    </ul>
  );
}
