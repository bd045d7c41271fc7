// Says what to show: from where, which partition, which key, which words. All of it stands in the
// page's address.

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { fullTime, time } from "../data/format.js";
import { setQuery } from "../data/router.js";
import { Button } from "../ui/bits.js";
import { DatePicker } from "../ui/date-picker.js";
import { Icon } from "../ui/icons.js";
import { Select } from "../ui/select.js";
import { type From, parseFrom, parseTime, pinned } from "./positions.js";

export interface RecordQuery {
  readonly from: string;
  /** A time before which the search ends. */
  readonly to: string;
  readonly partition: string;
  readonly key: string;
  readonly search: string;
}

export const readQuery = (query: URLSearchParams): RecordQuery => ({
  from: query.get("from") ?? "",
  to: query.get("to") ?? "",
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
  records: { from, to },
  partitionCount,
  onSend,
}: {
  readonly query: RecordQuery;
  readonly records: { readonly from: From; readonly to: From | undefined };
  readonly partitionCount: number;
  readonly onSend: (() => void) | undefined;
}): JSX.Element {
  const position = positionOf(query.from);
  // The address may have a time such as "1h", which would mean other records in a copied link.
  useEffect(() => {
    setQuery({ from: pinned(query.from, from), to: to && pinned(query.to, to) });
  }, [from, to]);
  const choose = (value: string): void =>
    setQuery({ from: value === "time" ? "1h" : value === "offset" ? "offset:0" : value, at: "" });
  return (
    <search class="toolbar">
      <span class="select">
        <Select label="Show" options={positions} value={position} onChange={choose} />
        <Icon name="down" />
      </span>
      {position === "offset" && (
        <LateInput
          class="short"
          label="Offset"
          value={query.from.replace(/^offset:/, "")}
          placeholder="0"
          onChange={(text) => setQuery({ from: `offset:${text}`, at: "" })}
        />
      )}
      {position === "time" && (
        <TimeInput
          name="from"
          label="Time: 10m, 2h, 3d back from now, or a date"
          placeholder="10m, 2026-01-31 14:00"
          value={query.from}
          position={from}
        />
      )}
      {position !== "live" && (
        <TimeInput
          name="to"
          label="Until: the time before which the search ends"
          placeholder="Until"
          value={query.to}
          position={to}
        />
      )}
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
      {(from.kind === "time" || to?.kind === "time") && (
        <p class="understood">
          {from.kind === "time" ? `From ${fullTime(from.atMs)}` : "Records"}
          {to?.kind === "time" && ` until ${fullTime(to.atMs)}`}
        </p>
      )}
    </search>
  );
}

/** Keeps the typed text, while the address gets the moment that it means. */
function TimeInput(props: {
  readonly name: "from" | "to";
  readonly label: string;
  readonly placeholder: string;
  /** The text in the address, and its meaning. */
  readonly value: string;
  readonly position: From | undefined;
}): JSX.Element {
  const { name, position, value, ...input } = props;
  const [typed, setTyped] = useState<{ readonly text: string; readonly value: string }>();
  const atMs = position?.kind === "time" ? position.atMs : undefined;
  const change = (text: string): void => {
    // An emptied start keeps its field, which has the focus.
    const meant =
      name === "from" && text === ""
        ? "time"
        : pinned(text, name === "from" ? parseFrom(text) : parseTime(text));
    setTyped({ text, value: meant });
    setQuery({ [name]: meant, at: "" });
  };
  const linked =
    atMs === undefined ? value.replace(/^time$/, "") : time(atMs, 0).replace(/(:00)?\.000$/, "");
  return (
    <span class="time-input">
      <LateInput
        {...input}
        value={typed?.value === value ? typed.text : linked}
        onChange={change}
      />
      <DatePicker
        label={`Pick the ${name === "from" ? "start" : "end"}`}
        atMs={atMs}
        onPick={change}
      />
    </span>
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
