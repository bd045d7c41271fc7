// The records of a topic: found, read, watched, sent.

import type { ConsumerRecord } from "millrace";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { bytes, count, plural, short, time } from "../data/format.js";
import { keysOf } from "../data/keys.js";
import { usePolling } from "../data/polling.js";
import { route, setQuery } from "../data/router.js";
import { shownBytes } from "../schemas/decoded-records.js";
import { Button, Empty, Problem, Waiting } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";
import { BytesPreview, KeyPreview } from "./bytes-preview.js";
import { coverageOf, failureTexts, isComplete, partitionList } from "./coverage.js";
import { ExportButtons } from "./export-buttons.js";
import { findRecord } from "./find-record.js";
import { placeOf, RecordPanel } from "./record-panel.js";
import { SendDialog } from "./send-dialog.js";
import { readQuery, Toolbar } from "./toolbar.js";
import { type Records, useRecords } from "./use-records.js";

const sizeOf = ({ key, value }: ConsumerRecord): number =>
  (key?.length ?? 0) + (value?.length ?? 0);

async function recordAt(topic: string, place: string): Promise<ConsumerRecord | undefined> {
  const [, partition, offset] = /^(\d+):(\d+)$/.exec(place) ?? [];
  const found = offset && (await findRecord(topic, Number(partition), Number(offset)));
  return found && "record" in found ? found.record : undefined;
}

export const columns: readonly Column<ConsumerRecord>[] = [
  { title: "Time", class: "time", cell: ({ timestamp }) => <time>{time(timestamp)}</time> },
  { title: "Part.", isNumber: true, class: "partition", cell: ({ partition }) => partition },
  { title: "Offset", isNumber: true, class: "offset", cell: ({ offset }) => count(offset) },
  {
    title: "Key",
    class: "data key",
    cell: (record) => <KeyPreview bytes={shownBytes(record, "key")} length={80} />,
  },
  {
    title: "Value",
    class: "data wide",
    cell: (record) => (
      <button type="button" class="cell" onClick={() => setQuery({ at: placeOf(record) })}>
        <BytesPreview bytes={shownBytes(record, "value")} absent="tombstone" />
      </button>
    ),
  },
  { title: "Size", isNumber: true, class: "size", cell: (record) => bytes(sizeOf(record)) },
];

export function RecordsView({
  topic,
  partitionCount,
  canSend,
  isNewTopic,
}: {
  readonly isNewTopic: boolean;
  readonly topic: string;
  readonly partitionCount: number;
  readonly canSend: boolean;
}): JSX.Element {
  const query = readQuery(route.value.query);
  const records = useRecords(topic, partitionCount, query, { isNewTopic });
  const [sending, setSending] = useState<{ record: ConsumerRecord | undefined }>();
  const send = canSend ? (record?: ConsumerRecord) => setSending({ record }) : undefined;
  const found = records.live?.found ?? records.search?.found ?? [];
  const at = route.value.query.get("at") ?? "";
  // A record that was opened stays open, also when newer ones push it out of the list.
  const [listed, setOpen] = useState<ConsumerRecord>();
  // A link can name a record that the first page no longer has.
  const linked = usePolling(
    () => recordAt(topic, listed ? "" : at),
    0,
    `${topic} ${listed ? "" : at}`,
  );
  const open = listed ?? linked.data;
  useEffect(() => {
    const isChosen = (record?: ConsumerRecord): boolean =>
      record !== undefined && placeOf(record) === at;
    setOpen((before) => found.find(isChosen) ?? (isChosen(before) ? before : undefined));
  }, [at, found]);
  const step = (by: number): void => {
    const index = found.findIndex((record) => placeOf(record) === at);
    const next = found[index < 0 ? 0 : index + by];
    if (next !== undefined) {
      setQuery({ at: placeOf(next) });
    }
  };
  useEffect(() =>
    keysOf({
      j: ["Next record", () => step(1)],
      k: ["Previous record", () => step(-1)],
      Escape: ["Close the record", () => setQuery({ at: "" })],
      l: [
        "Watch live, or stop",
        () => setQuery({ from: query.from === "live" ? "" : "live", at: "" }),
      ],
      ...(send && { p: ["Send a record", send] }),
    }),
  );
  return (
    <>
      <Toolbar query={query} records={records} partitionCount={partitionCount} onSend={send} />
      <Problem error={records.error ?? linked.error} />
      <ReadFailures records={records} />
      <MissingFields records={records} />
      <div class={`records ${open === undefined ? "" : "with-panel"}`}>
        {found.length > 0 ? (
          <Table
            class="record-table"
            label={`Records of ${topic}`}
            columns={columns}
            rows={found}
            keyOf={placeOf}
            selected={at}
            onOpen={(record) => setQuery({ at: placeOf(record) })}
          />
        ) : (
          <NothingFound
            records={records}
            isFiltered={query.search !== "" || query.key !== "" || query.to !== ""}
          />
        )}
        {open === undefined ? null : (
          <RecordPanel record={open} onClose={() => setQuery({ at: "" })} onSendAgain={send} />
        )}
      </div>
      <Foot records={records} found={found} topic={topic} />
      {sending === undefined ? null : (
        <SendDialog
          topic={topic}
          record={sending.record}
          onClose={() => setSending(undefined)}
          onSent={() => void records.retry()}
        />
      )}
    </>
  );
}

function NothingFound({
  records,
  isFiltered,
}: {
  readonly records: Records;
  readonly isFiltered: boolean;
}): JSX.Element | null {
  const { error, from, live, search } = records;
  if (error !== undefined) {
    return null;
  }
  if (live !== undefined) {
    return (
      <Empty title="Watching">
        <p>New records appear here as soon as they are stored.</p>
      </Empty>
    );
  }
  if (search === undefined || (search.status === "reading" && !isFiltered)) {
    return <Waiting />;
  }
  if (search.status === "reading") {
    return <Empty title="Searching…" />;
  }
  if (!isComplete(search)) {
    return (
      <Empty title="The search is incomplete">
        <p>Nothing was found in the part that was read: {coverageOf(search)}.</p>
      </Empty>
    );
  }
  const partitions = partitionList(search.completePartitions);
  const isWholeLog = from.kind === "latest" || from.kind === "earliest";
  if (search.totalRecords > 0) {
    return (
      <Empty title={isFiltered ? "No record matches" : "No committed records here"}>
        <p>
          The search read {plural(search.readRecords, "record")} in {partitions},{" "}
          {isWholeLog ? "from start to end" : "from the chosen start to the end"}.
        </p>
      </Empty>
    );
  }
  return isWholeLog ? (
    <Empty title="No records here">
      <p>There is no committed record in {partitions}.</p>
    </Empty>
  ) : (
    <Empty title="No records in this range">
      <p>The other records of {partitions} were not read.</p>
    </Empty>
  );
}

/** A comparison falls back to a search for its text, which a misspelt field must not hide. */
function MissingFields({ records }: { readonly records: Records }): JSX.Element | null {
  const names = records.search?.status === "reading" ? [] : records.missingFields();
  return names.length === 0 ? null : (
    <p role="status">
      No record that was read has the field “{names.join("” or “")}”, so the comparison was searched
      as text.
      {names.some((name) => /time|date/i.test(name)) &&
        " For the records' own times, use “From a time” and “Until”."}
    </p>
  );
}

function ReadFailures({ records }: { readonly records: Records }): JSX.Element | null {
  const texts = failureTexts((records.search ?? records.live)?.failures ?? []);
  const advice = `Check the brokers under “Cluster”. This browser must reach each of them at its advertised address.`;
  const more = texts.length > 3 ? ["More partitions failed."] : [];
  return texts.length === 0 ? null : (
    <Problem error={[...texts.slice(0, 3), ...more, advice].join(" ")} />
  );
}

/** Says what was read and what is left: "nothing found" must not mean "gave up". */
function Foot({
  records,
  found,
  topic,
}: {
  readonly records: Records;
  readonly found: readonly ConsumerRecord[];
  readonly topic: string;
}): JSX.Element | null {
  const { live, search } = records;
  if (search === undefined && live === undefined) {
    return null;
  }
  return (
    <footer class="foot">
      {live !== undefined ? (
        <p role="status">
          <span class="pulse" /> Live: {short(live.perSecond)} records/s,{" "}
          {live.isHeld === true
            ? "held while you read further down"
            : live.matchCount > found.length
              ? `${count(found.length)} of ${count(live.matchCount)} are here, the newest of each partition`
              : `all ${count(found.length)} are here`}
        </p>
      ) : null}
      {search === undefined ? null : <Progress search={search} records={records} />}
      <span class="fill" />
      {found.length === 0 ? null : <ExportButtons records={records} topic={topic} />}
    </footer>
  );
}

function Progress({
  search,
  records,
}: {
  readonly search: NonNullable<Records["search"]>;
  readonly records: Records;
}): JSX.Element {
  const { found, readBytes, readRecords, status, totalRecords } = search;
  return (
    <>
      <p role="status">
        {count(found.length)} shown, {coverageOf(search)}
        {readBytes > 1_000_000 ? `; ${bytes(readBytes)} read` : ""}
      </p>
      {status === "reading" ? (
        <>
          <progress max={totalRecords} value={readRecords} aria-label="Read so far" />
          <Button look="link" onClick={records.stop}>
            Stop
          </Button>
        </>
      ) : null}
      {status === "waiting" ? (
        <Button look="link" onClick={records.more}>
          Load more
        </Button>
      ) : null}
      {records.hasChanged && (
        <Button icon="again" look="link" onClick={records.retry}>
          The topic has changed: read again
        </Button>
      )}
      {status === "failed" || search.failures.length > 0 ? (
        <Button look="link" onClick={records.retry}>
          Retry
        </Button>
      ) : null}
    </>
  );
}
