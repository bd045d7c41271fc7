// Saves all matches of a search. The export reads up to the topic's end at its own start, and keeps no records.

import type { ConsumerRecord } from "millrace";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { useHold } from "../data/actions.js";
import { reason } from "../data/cluster.js";
import { plural } from "../data/format.js";
import { client } from "../data/records.js";
import { loadSchemas, printableRecord } from "../schemas/decoded-records.js";
import { Button, notify, notifyFailure } from "../ui/bits.js";
import { asCsvRows, asJsonLines, CSV_HEAD, save } from "./copies.js";
import { failureTexts } from "./coverage.js";
import { readRanges } from "./read-ranges.js";
import type { Records } from "./use-records.js";

const formats = [
  { title: "JSON lines", ending: "jsonl", type: "application/jsonl", head: "", write: asJsonLines },
  { title: "CSV", ending: "csv", type: "text/csv", head: CSV_HEAD, write: asCsvRows },
] as const;

interface Props {
  readonly records: Records;
  readonly topic: string;
}

interface Export extends Props {
  readonly format: (typeof formats)[number];
}

interface Progress {
  readonly matchCount: number;
  /** From 0 to 1. */
  readonly share: number;
  /** Names the open transaction that the export waits for. */
  readonly wait?: string;
}

async function saveAll(
  { format, records, topic }: Export,
  signal: AbortSignal,
  onProgress: (progress: Progress) => void,
): Promise<void> {
  const { live, matches } = records;
  const scope = (await records.wholeScope()) ?? { ranges: [], failures: [] };
  const ranges = scope.ranges.filter(({ from, to }) => from < to);
  const total = ranges.reduce((sum, { from, to }) => sum + to - from, 0);
  // The browser may keep a blob on disk.
  const parts: BlobPart[] = [format.head];
  let [matchCount, readCount] = [0, 0];
  const write = (found: readonly ConsumerRecord[]): void => {
    matchCount += found.length;
    parts.push(new Blob([format.write(found.map(printableRecord))]));
  };
  const onBatch = (batch: readonly ConsumerRecord[]): void => {
    write(batch.filter(matches));
    readCount += batch.length;
    onProgress({ matchCount, share: readCount / total });
  };
  const onWait = (wait: string): void => onProgress({ matchCount, share: readCount / total, wait });
  write(live?.found ?? []);
  const { corruptRecords = 0, failures = [] } =
    ranges.length === 0
      ? {}
      : await readRanges({ client, topic, ranges, signal, prepare: loadSchemas, onBatch, onWait });
  signal.throwIfAborted();
  const gaps = [
    ...failureTexts([...scope.failures, ...failures]),
    ...(corruptRecords > 0 ? [`It lacks ${plural(corruptRecords, "corrupt record")}.`] : []),
  ];
  save(`${topic}${gaps.length > 0 ? "-incomplete" : ""}.${format.ending}`, format.type, parts);
  const counted = plural(matchCount, "record");
  if (gaps.length > 0) {
    notifyFailure(`The file has only ${counted}. ${gaps.join(" ")}`);
  } else {
    notify(live ? `Saved the ${counted} in this list.` : `Saved ${counted}.`);
  }
}

/** The export runs while this is shown. */
function Exporting({ onEnd, ...job }: Export & { readonly onEnd: () => void }): JSX.Element {
  const [{ matchCount, share, wait }, setProgress] = useState<Progress>({
    matchCount: 0,
    share: 0,
  });
  useHold();
  useEffect(() => {
    const stop = new AbortController();
    void saveAll(job, stop.signal, setProgress)
      .catch((error: unknown) =>
        stop.signal.aborted
          ? notify("The export was cancelled, and nothing was saved.")
          : notifyFailure(`The export failed, and nothing was saved: ${reason(error)}`),
      )
      .then(() => stop.signal.aborted || onEnd());
    return () => stop.abort();
  }, []);
  return (
    <>
      <span>
        Exporting: {plural(matchCount, "record")}
        {wait && `; ${wait}`}
      </span>
      <progress value={share} aria-label="Exported so far" />
      <Button look="link" onClick={onEnd}>
        Cancel
      </Button>
    </>
  );
}

export function ExportButtons(props: Props): JSX.Element {
  const [chosen, setChosen] = useState<Export["format"]>();
  return chosen ? (
    <Exporting {...props} format={chosen} onEnd={() => setChosen(undefined)} />
  ) : (
    <>
      {formats.map((format) => (
        <Button key={format.title} icon="save" look="link" onClick={() => setChosen(format)}>
          {format.title}
        </Button>
      ))}
    </>
  );
}
