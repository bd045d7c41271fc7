// The columns of a list of dead letters.

import type { FailedRecord } from "millrace";
import { count, fullTime, time } from "../../data/format.js";
import { link } from "../../data/router.js";
import { BytesPreview, KeyPreview } from "../../records/bytes-preview.js";
import { linkTo } from "../../records/record-panel.js";
import { shownBytes } from "../../schemas/decoded-records.js";
import type { Column } from "../../ui/table.js";
import { shownCause } from "./shown-cause.js";

export const nameOf = ({ record }: FailedRecord): string => `${record.partition}@${record.offset}`;

export const columnsOf = (
  isChosen: (letter: FailedRecord) => boolean,
  toggle: (letter: FailedRecord) => void,
): readonly Column<FailedRecord>[] => [
  {
    title: "",
    class: "pick",
    cell: (letter) => (
      <input
        type="checkbox"
        aria-label={`Choose the record ${nameOf(letter)}`}
        checked={isChosen(letter)}
        onChange={() => toggle(letter)}
      />
    ),
  },
  {
    title: "Failed",
    class: "time",
    cell: ({ failedAtMs }) => <time title={fullTime(failedAtMs)}>{time(failedAtMs)}</time>,
  },
  {
    title: "From",
    class: "minor",
    cell: ({ origin, record }) => (
      <a
        href={
          origin === undefined
            ? linkTo(record)
            : link(["topics", origin.topic, origin.partition, origin.offset])
        }
      >
        {origin === undefined
          ? "unknown"
          : `${origin.topic} ${origin.partition}:${count(origin.offset)}`}
      </a>
    ),
  },
  { title: "Group", cell: ({ group }) => group ?? <em>none</em> },
  {
    title: "Key",
    class: "data key minor",
    cell: ({ record }) => <KeyPreview bytes={shownBytes(record, "key")} length={60} />,
  },
  {
    title: "Cause",
    class: "wide cause",
    cell: (letter) => <span title={letter.cause}>{shownCause(letter.cause)}</span>,
  },
  { title: "Attempts", isNumber: true, class: "minor", cell: ({ attempts }) => attempts ?? "–" },
  {
    title: "Value",
    class: "data wide minor",
    cell: ({ record }) => (
      <a href={linkTo(record)}>
        <BytesPreview bytes={shownBytes(record, "value")} length={120} absent="tombstone" />
      </a>
    ),
  },
];
