// Says what to show: from where, which partition, which key, which words. All of it stands in the
// page's address.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { fullTime } from "../data/format.js";
import { setQuery } from "../data/router.js";
import { Button } from "../ui/bits.js";
import { DatePicker } from "../ui/date-picker.js";
import { Icon } from "../ui/icons.js";
import { Select } from "../ui/select.js";
import type { From } from "./positions.js";

export interface RecordQuery {
  readonly from: string;
  readonly partition: string;
  readonly key: string;
  readonly search: string;
}

export const readQuery = (query: URLSearchParams): RecordQuery => ({
  from: query.get("from") ?? "",
  partition: query.get("p") ?? "",
  key: query.get("key") ?? "",
  search: query.get("q") ?? "",
});

const positions = [
  ["", "Newest"],
  ["earliest", "Oldest"],
  ["live", "Live"],
  ["time", "From a time"],
  ["offset", "From an offset"],
] as const;

const partitionOptions = (length: number): [value: string, label: string][] => [
  ["", "All partitions"],
  ...Array.from({ length }, (_, index): [string, string] => [`${index}`, `Partition ${index}`]),
];

/** The entry of the list for the current address. */
function positionOf(from: string): string {
  if (from === "latest") {
    return "";
  }
  if (positions.some(([value]) => value === from)) {
    return from;
  }
  return from.startsWith("offset:") ? "offset" : "time";
}

export function Toolbar({
  query,
  from,
  partitionCount,
  onSend,
}: {
  readonly query: RecordQuery;
  readonly from: From;
  readonly partitionCount: number;
  readonly onSend: (() => void) | undefined;
}): JSX.Element {
  const position = positionOf(query.from);
  const choose = (value: string): void =>
    setQuery({ from: value === "time" ? "1h" : value === "offset" ? "offset:0" : value, at: "" });
  return (
    <search class="toolbar">
      <span class="select">
        <Select label="Show" options={positions} value={position} onChange={choose} />
        <Icon name="down" />
      </span>
      {position === "time" || position === "offset" ? (
        <LateInput
          class="short"
          label={position === "time" ? "Time: 10m, 2h, 3d back from now, or a date" : "Offset"}
          value={query.from.replace(/^offset:/, "")}
          placeholder={position === "time" ? "10m, 2h, 2026-01-31 14:00" : "0"}
          onChange={(text) =>
            setQuery({ from: position === "time" ? text : `offset:${text || 0}`, at: "" })
          }
        />
      ) : null}
      {position === "time" ? (
        <DatePicker
          atMs={from.kind === "time" ? from.atMs : undefined}
          onPick={(text) => setQuery({ from: text, at: "" })}
        />
      ) : null}
      {partitionCount > 1 ? (
        <span class="select">
          <Select
            label="Partition"
            options={partitionOptions(partitionCount)}
            value={query.partition}
            onChange={(p) => setQuery({ p, at: "" })}
          />
          <Icon name="down" />
        </span>
      ) : null}
      <LateInput
        class="key"
        label="Key, exactly"
        placeholder="Key"
        value={query.key}
        onChange={(key) => setQuery({ key, at: "" })}
      />
      <LateInput
        class="search"
        id="search"
        label="Search in values, keys and headers"
        placeholder="Search: words, total>100, status=failed"
        value={query.search}
        onChange={(q) => setQuery({ q, at: "" })}
      />
      {onSend && (
        <Button icon="send" look="main" onClick={() => onSend()} title="Send a record (p)">
          Send…
        </Button>
      )}
      {from.kind === "time" ? <p class="understood">From {fullTime(from.atMs)}</p> : null}
    </search>
  );
}

/** Tells what was typed after a pause, or at once with Enter. */
export function LateInput({
  label,
  value,
  onChange,
  ...rest
}: {
  readonly label: string;
  readonly value: string;
  readonly onChange: (text: string) => void;
  readonly class?: string;
  readonly id?: string;
  readonly placeholder?: string;
}): JSX.Element {
  const [text, setText] = useState(value);
  useEffect(() => setText(value), [value]);
  useEffect(() => {
    if (text === value) {
      return undefined;
    }
    const timer = setTimeout(() => onChange(text), 400);
    return () => clearTimeout(timer);
  }, [text, value]);
  return (
    <input
      {...rest}
      type="text"
      aria-label={label}
      title={label}
      spellcheck={false}
      autocomplete="off"
      value={text}
      onInput={(event) => setText(event.currentTarget.value)}
      onKeyDown={(event) => {
        if (event.key === "Enter" && text !== value) {
          onChange(text);
        }
      }}
    />
  );
}
