// Records that a consumer could not process: why, and sending them again when it can.

import { type DeadLetterTopic, type FailedRecord, kindOfFailure } from "millrace";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { count, fullTime, time } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import { client } from "../../data/records.js";
import { link } from "../../data/router.js";
import { useWork } from "../../data/use-work.js";
import { BytesPreview } from "../../records/bytes-preview.js";
import { linkTo } from "../../records/record-panel.js";
import { loadSchemas, shownBytes } from "../../schemas/decoded-records.js";
import { Empty, Pending, Snippet } from "../../ui/bits.js";
import { type Column, Table } from "../../ui/table.js";
import { LetterActions } from "./letter-actions.js";
import { shownCause } from "./shown-cause.js";
import "./dead-letters.css";

const code = `await consumer.run(handle, {
  retry: { attempts: 5 },
  deadLetter: "orders-dead",
});`;

export function DeadLettersView({ topic }: { readonly topic: string | undefined }): JSX.Element {
  const { data, error } = useWork();
  const first = useRef<string>(undefined);
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const names = data.deadLetters.map((each) => each.topic);
  // The view stays on its first topic while the counts change.
  first.current ??= data.deadLetters.find(({ open }) => open !== 0)?.topic ?? names[0];
  const chosen = topic ?? first.current;
  return (
    <>
      <div class="head">
        <h1>Dead letters</h1>
        <nav class="choices fill" aria-label="Dead-letter topics">
          {names.map((name) => (
            <a
              key={name}
              href={link(["dead-letters", name])}
              aria-current={name === chosen ? "page" : undefined}
            >
              {name}
            </a>
          ))}
        </nav>
      </div>
      {chosen === undefined ? (
        <Empty title="No dead letters found">
          <p>
            A record that a handler fails on again and again can go to a topic of its own, so that
            those behind it are not held up. A topic appears here when its first record is a dead
            letter.
          </p>
          <Snippet label="the code" code={code} />
        </Empty>
      ) : (
        <DeadLettersOf key={chosen} topic={chosen} />
      )}
    </>
  );
}

const nameOf = ({ record }: FailedRecord): string => `${record.partition}@${record.offset}`;

async function readLetters(topic: string): Promise<DeadLetterTopic> {
  const letters = await client.deadLetters(topic);
  await loadSchemas(letters.open.map(({ record }) => record));
  return letters;
}

export function DeadLettersOf({ topic }: { readonly topic: string }): JSX.Element {
  const { data, error, reload } = usePolling(() => readLetters(topic), 0, topic);
  const [cause, setCause] = useState<string>();
  const [out, setOut] = useState<ReadonlySet<string>>(new Set());
  if (data === undefined) {
    return <Pending error={error} />;
  }
  const open = data.open;
  const shown = open.filter(
    (letter) => cause === undefined || kindOfFailure(letter.cause) === cause,
  );
  const chosen = shown.filter((letter) => !out.has(nameOf(letter)));
  const toggle = (letter: FailedRecord): void => {
    const next = new Set(out);
    if (!next.delete(nameOf(letter))) {
      next.add(nameOf(letter));
    }
    setOut(next);
  };
  if (data.isForeign) {
    return (
      <Empty title="These records are not dead letters">
        <p>
          No record in <a href={link(["topics", topic])}>{topic}</a> says where it failed.
        </p>
      </Empty>
    );
  }
  if (open.length === 0) {
    return (
      <Empty title="Nothing is waiting here">
        <p>
          Every record in <a href={link(["topics", topic])}>{topic}</a> was retried or removed.
        </p>
      </Empty>
    );
  }
  return (
    <>
      <Causes letters={open} chosen={cause} onChoose={setCause} />
      <LetterActions chosen={chosen} onDone={reload} />
      <Table
        class="tall letters"
        label="Records that could not be processed"
        columns={columnsOf(out, toggle)}
        rows={shown}
        keyOf={nameOf}
      />
    </>
  );
}

const columnsOf = (
  out: ReadonlySet<string>,
  toggle: (letter: FailedRecord) => void,
): readonly Column<FailedRecord>[] => [
  {
    title: "",
    class: "pick",
    cell: (letter) => (
      <input
        type="checkbox"
        aria-label={`Choose the record ${nameOf(letter)}`}
        checked={!out.has(nameOf(letter))}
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
    cell: ({ record }) => (
      <BytesPreview bytes={shownBytes(record, "key")} length={60} absent="none" />
    ),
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

/** The most frequent first; a click shows only those. */
function Causes({
  letters,
  chosen,
  onChoose,
}: {
  readonly letters: readonly FailedRecord[];
  readonly chosen: string | undefined;
  readonly onChoose: (cause: string | undefined) => void;
}): JSX.Element {
  const counts = new Map<string, number>();
  for (const letter of letters) {
    const kind = kindOfFailure(letter.cause);
    counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  const causes = [...counts].sort(([, a], [, b]) => b - a).slice(0, 8);
  return (
    <ul class="causes">
      {causes.map(([cause, number]) => (
        <li key={cause}>
          <button
            type="button"
            aria-pressed={cause === chosen}
            onClick={() => onChoose(cause === chosen ? undefined : cause)}
          >
            <b>{count(number)}</b> <span>{shownCause(cause)}</span>
          </button>
        </li>
      ))}
    </ul>
  );
}
