// The mirrors: each topic's state and lag, and the problems.

import type { MirrorDescription } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { count, duration, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { link } from "../data/router.js";
import { isFailing, mirrorLagText } from "../data/shared.js";
import { Empty, Missing, Problem, Snippet, State } from "../ui/bits.js";
import { type Column, Table } from "../ui/table.js";

interface Row {
  readonly mirror: MirrorDescription;
  /** Undefined: no topic matches the mirror's pattern yet. */
  readonly topic: MirrorDescription["topics"][number] | undefined;
}

const topicLink = (name: string, text = name): JSX.Element => (
  <a href={link(["topics", name])}>{text}</a>
);

const ifKnown = (value: number | null | undefined, format: (value: number) => string): string =>
  typeof value === "number" ? format(value) : "–";

function stateOf({ mirror, topic }: Row): JSX.Element {
  const { state } = mirror;
  const tone = state === "running" ? "good" : state === "promoted" ? "plain" : "warn";
  return isFailing(mirror, topic?.name) ? (
    <State tone="bad">{state}, failing</State>
  ) : (
    <State tone={tone}>{state}</State>
  );
}

const columns: readonly Column<Row>[] = [
  {
    title: "Topic",
    class: "name wide",
    cell: ({ topic }) => (topic ? topicLink(topic.name) : "–"),
  },
  { title: "Mirror", cell: ({ mirror }) => mirror.name },
  { title: "State", cell: stateOf },
  {
    title: "Lag",
    isNumber: true,
    cell: ({ mirror, topic }) =>
      topic && mirror.state !== "promoted" ? mirrorLagText(topic, count) : "–",
  },
  { title: "Behind by", isNumber: true, cell: ({ topic }) => ifKnown(topic?.lagMs, duration) },
  {
    title: "Other cluster",
    class: "minor",
    cell: ({ mirror: { address, isOutbound } }) =>
      address === "" ? "–" : `${isOutbound ? "to" : "from"} ${address}`,
  },
  {
    title: "Cut off",
    cell: ({ topic }) =>
      topic?.lostTopic ? topicLink(topic.lostTopic, plural(topic.lostRecords, "record")) : "–",
  },
];

export function MirrorsView(): JSX.Element {
  const { data: mirrors, error } = usePolling(
    () => admin.mirrors.list({ timeoutMs: 10_000 }),
    2_000,
  );
  const rows = mirrors?.flatMap((mirror) =>
    (mirror.topics.length === 0 ? [undefined] : mirror.topics).map((topic) => ({ mirror, topic })),
  );
  return (
    <>
      <div class="head">
        <h1>Mirrors</h1>
        <span class="fill">{mirrors === undefined ? "" : plural(mirrors.length, "mirror")}</span>
      </div>
      {mirrors?.flatMap(({ name, problems }) =>
        problems.map(({ cause, message, subject }) => (
          <Problem
            key={`${name} ${message}`}
            error={new Error(`Mirror ${name}${subject && `, ${subject}`}: ${message} (${cause})`)}
          />
        )),
      )}
      {mirrors?.flatMap(({ name, notes = [] }) =>
        notes.map((note) => <p key={`${name} ${note}`}>{`Mirror ${name}: ${note}`}</p>),
      )}
      {rows === undefined ? (
        <Missing what="the mirrors" error={error} />
      ) : rows.length > 0 ? (
        <Table
          label="Mirrored topics"
          columns={columns}
          rows={rows}
          keyOf={({ mirror, topic }) => `${mirror.name} ${topic?.name}`}
        />
      ) : (
        <Empty title="No mirrors yet">
          <p>
            A mirror copies another cluster's topics with their offsets. This command creates one:
          </p>
          <Snippet label="the command" code="millrace mirrors create orders --from wss://HOST" />
        </Empty>
      )}
    </>
  );
}
