// Saves all matches of a search, not only the rows that the table has loaded.

import type { JSX } from "preact";
import { count } from "../data/format.js";
import { Button, notify } from "../ui/bits.js";
import { asCsv, asJsonLines, save } from "./copies.js";
import { coverageOf, isComplete } from "./coverage.js";
import type { Records } from "./use-records.js";

/** The tab holds all records of a file in its memory. */
const RECORDS_MAX = 100_000;

const formats = [
  { title: "JSON lines", ending: "jsonl", type: "application/jsonl", write: asJsonLines },
  { title: "CSV", ending: "csv", type: "text/csv", write: asCsv },
] as const;

interface Props {
  readonly records: Records;
  readonly topic: string;
}

/** The search shows its progress meanwhile, and its Stop cancels the export. */
async function saveAll({ records, topic }: Props, format: (typeof formats)[number]): Promise<void> {
  const search = records.live === undefined ? await records.upTo(RECORDS_MAX) : undefined;
  const found = (records.live ?? search)?.found;
  if (found === undefined) {
    notify("The search has not ended, so nothing was saved.");
    return;
  }
  save(`${topic}.${format.ending}`, format.type, format.write(found));
  if (search !== undefined && !isComplete(search)) {
    notify(
      `The file has only ${count(found.length)} records: ${coverageOf(search)}. millrace consume --json exports any number.`,
    );
  }
}

export function ExportButtons(props: Props): JSX.Element {
  return (
    <>
      {formats.map((format) => (
        <Button
          key={format.title}
          icon="save"
          look="link"
          onClick={() => void saveAll(props, format)}
        >
          {format.title}
        </Button>
      ))}
    </>
  );
}
