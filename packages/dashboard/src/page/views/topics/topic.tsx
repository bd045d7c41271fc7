// One topic: its records first, then what it is made of.

import type { ClusterTraffic, ConsumerRecord, TopicDescription } from "millrace";
import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { admin, LEADER_TIMEOUT_MS } from "../../data/cluster.js";
import { isGone } from "../../data/errors.js";
import { ago, bytes, count, fullTime, plural } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import { go, link } from "../../data/router.js";
import { pasteable } from "../../data/shared.js";
import { partitionList } from "../../records/coverage.js";
import { findRecord } from "../../records/find-record.js";
import { RecordPanel } from "../../records/record-panel.js";
import { RecordsView } from "../../records/records.js";
import { SendDialog } from "../../records/send-dialog.js";
import { Button, Empty, notify, Pending, Problem, Waiting } from "../../ui/bits.js";
import { Dialog, Form, TextField } from "../../ui/dialog.js";
import { later } from "../../ui/later.js";
import { Tabs } from "../../ui/navigation.js";
import { boundOf, useTopicStats } from "./record-count.js";

const ConfigTable = later(async () => (await import("../config-table.js")).ConfigTable);
const Holds = later(async () => (await import("./holds.js")).Holds);
const KeyHistory = later(async () => (await import("../../records/key-history.js")).KeyHistoryView);
const PartitionsTable = later(async () => (await import("./partitions-table.js")).PartitionsTable);
const PlannedRemoval = later(async () => (await import("../removal.js")).PlannedRemoval);
const Undelivered = later(async () => (await import("./undelivered.js")).Undelivered);
const TopicGroups = later(async () => (await import("./topic-groups.js")).TopicGroups);

const tabs = [
  ["Records", undefined],
  ["History", "key"],
  ["Partitions", "partitions"],
  ["Groups", "groups"],
  ["Configuration", "config"],
] as const;

export function TopicView({
  topic,
  rest,
}: {
  readonly topic: string;
  readonly rest: readonly string[];
}): JSX.Element {
  const [tab] = rest;
  const { data, error } = usePolling(
    () => admin.describeTopic(topic, { timeoutMs: LEADER_TIMEOUT_MS }),
    5_000,
    topic,
  );
  const traffic = useTopicStats();
  const [isDeleting, setDeleting] = useState(false);
  // The topic that the view has last shown; "" while there is none of this name.
  const shownId = useRef<string>(undefined);
  const isNew = (shownId.current ?? data?.topicId) !== data?.topicId;
  useEffect(() => {
    shownId.current = data?.topicId ?? (isGone(error) ? "" : shownId.current);
  });
  if (data === undefined) {
    return error === undefined ? <Waiting /> : <MissingTopic topic={topic} error={error} />;
  }
  const isRecord = tab !== undefined && /^\d+$/.test(tab);
  if (isRecord && !/^\d+$/.test(rest[1] ?? "")) {
    location.replace(link(["topics", topic], { p: tab }));
    return <Waiting />;
  }
  return (
    <>
      <div class="head topic">
        <h1>
          <a href={link(["topics"])}>Topics</a> <span>/</span> {topic}
        </h1>
        <span class="fill facts">{factsOf(data, traffic)}</span>
        {data.isInternal ? null : (
          <Button
            icon="trash"
            look="bare"
            aria-label="Delete the topic"
            title="Delete the topic"
            onClick={() => setDeleting(true)}
          />
        )}
      </div>
      {data.readOnlyReason === undefined ? null : <p class="quiet">The {data.readOnlyReason}</p>}
      {data.partitions.some(({ hold }) => hold) ? <Holds partitions={data.partitions} /> : null}
      {traffic?.nodes.some((node) => node?.undelivered?.some((row) => row.topic === topic)) ? (
        <Undelivered topic={topic} nodes={traffic.nodes} />
      ) : null}
      <Tabs label="Parts of the topic" path={["topics", topic]} tabs={tabs} current={tab} />
      {isRecord ? (
        <OneRecord
          topic={topic}
          partition={Number(tab)}
          offset={Number(rest[1])}
          canSend={data.readOnlyReason === undefined}
        />
      ) : (
        <Tab key={data.topicId} tab={tab} topic={data} isNew={isNew} />
      )}
      {isDeleting ? (
        <DeleteTopic
          topic={topic}
          backupMs={data.backup?.timeMs}
          onClose={() => setDeleting(false)}
        />
      ) : null}
    </>
  );
}

function Tab({
  isNew,
  tab,
  topic,
}: {
  readonly isNew: boolean;
  readonly tab: string | undefined;
  readonly topic: TopicDescription;
}): JSX.Element {
  switch (tab) {
    case "key":
      return <KeyHistory topic={topic.name} />;
    case "partitions":
      return <PartitionsTable topic={topic} />;
    case "groups":
      return <TopicGroups topic={topic.name} />;
    case "config":
      return <ConfigTable resource={{ topic: topic.name }} />;
    default:
      return (
        <>
          <HiddenRecords partitions={topic.partitions} />
          <RecordsView
            isNewTopic={isNew}
            topic={topic.name}
            partitionCount={topic.partitions.length}
            canSend={topic.readOnlyReason === undefined}
          />
        </>
      );
  }
}

/** Most transactions end sooner, and the search then offers to read again. */
const LASTING_TRANSACTION_MS = 3_000;

/** A search ends in front of an open transaction, so "no record matches" needs this note. */
function HiddenRecords({ partitions }: Pick<TopicDescription, "partitions">): JSX.Element | null {
  const blocked = partitions.flatMap(({ openTransaction: open, partition }) =>
    open && Date.now() - open.sinceMs >= LASTING_TRANSACTION_MS ? partition : [],
  );
  return blocked.length === 0 ? null : (
    <p role="status">
      An open transaction hides the newest records of {partitionList(blocked)}. The list and the
      search lack them until it ends.
    </p>
  );
}

/** A user who may not read the statistics gets the offsets, which include transaction markers. */
function factsOf(
  { backup, partitions, topicId }: TopicDescription,
  traffic: ClusterTraffic | undefined,
): string {
  const led = partitions.filter(({ highWatermark }) => highWatermark >= 0);
  const offsets = led.reduce((sum, each) => sum + each.highWatermark - each.logStartOffset, 0);
  const stats = traffic?.topics.find((each) => each.topicId === topicId);
  const records =
    traffic && stats?.ledCount === led.length
      ? `${boundOf(stats, traffic.nodes)}${plural(stats.records, "record")}`
      : `${offsets > 0 ? "≤ " : ""}${plural(offsets, "record")}`;
  const size = led.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  const counted = led.length < partitions.length ? `${count(led.length)} of ` : "";
  const remote = backup
    ? ` on disk; ${bytes(backup.sizeBytes)} in object storage, backed up ${ago(backup.timeMs, Date.now())}`
    : "";
  return `${records} in ${counted}${plural(partitions.length, "partition")}, ${bytes(size)}${remote}`;
}

function MissingTopic({
  topic,
  error,
}: {
  readonly topic: string;
  readonly error: unknown;
}): JSX.Element {
  return (
    <Empty title={isGone(error) ? `There is no topic ${topic}` : topic}>
      {isGone(error) ? null : <Problem error={error} />}
      <p>
        <a href={link(["topics"])}>All topics</a>
      </p>
    </Empty>
  );
}

function absenceOf(
  offset: number,
  range: { readonly start: number; readonly end: number },
): string {
  if (offset < range.start) {
    return "This record was deleted";
  }
  return offset < range.end
    ? "No record has this offset: it was compacted, rolled back, or is a transaction marker"
    : "This record does not exist yet, or is not committed";
}

function OneRecord(place: {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly canSend: boolean;
}): JSX.Element {
  const { canSend, offset, partition, topic } = place;
  const { data, error } = usePolling(
    () => findRecord(topic, partition, offset),
    10_000,
    `${topic} ${partition} ${offset}`,
  );
  const [again, setAgain] = useState<ConsumerRecord>();
  const to = (at: number): string => link(["topics", topic, partition, at]);
  if (data === undefined) {
    return <Pending error={error} />;
  }
  return (
    <div class="one-record">
      <nav aria-label="Records beside this one">
        {offset > 0 ? <a href={to(offset - 1)}>← {count(offset - 1)}</a> : <span />}
        <a
          href={link(["topics", topic], {
            from: `offset:${Math.max(0, offset - 20)}`,
            p: partition,
            at: `${partition}:${offset}`,
          })}
        >
          Show it among its neighbours
        </a>
        <a href={to(offset + 1)}>{count(offset + 1)} →</a>
      </nav>
      {"record" in data ? (
        <RecordPanel record={data.record} onSendAgain={canSend ? setAgain : undefined} />
      ) : (
        <Empty title={absenceOf(offset, data)}>
          <p>
            {data.start === data.end ? (
              `Partition ${partition} is empty; the next record gets offset ${count(data.end)}.`
            ) : (
              <>
                Partition {partition} has records from{" "}
                <a href={to(data.start)}>{count(data.start)}</a> to{" "}
                <a href={to(data.end - 1)}>{count(data.end - 1)}</a>.
              </>
            )}
          </p>
        </Empty>
      )}
      {again === undefined ? null : (
        <SendDialog topic={topic} record={again} onClose={() => setAgain(undefined)} />
      )}
    </div>
  );
}

function DeleteTopic({
  topic,
  backupMs,
  onClose,
}: {
  readonly topic: string;
  /** The time of the topic's last backup. */
  readonly backupMs: number | undefined;
  readonly onClose: () => void;
}): JSX.Element {
  const [typed, setTyped] = useState("");
  const remove = async (): Promise<void> => {
    await admin.deleteTopic(topic);
    notify(`${topic} is deleted.`);
    go(link(["topics"]));
  };
  return (
    <Dialog title={`Delete ${topic}?`} onClose={onClose}>
      <Form action="Delete topic" look="danger" disabled={typed !== topic} onSubmit={remove}>
        {backupMs === undefined ? (
          <p>
            All its records go with it. It has no backup, unless it has just been restored from one.
          </p>
        ) : (
          <p>
            All its records go with it. Until its backups expire,{" "}
            <code>{pasteable`millrace topics restore ${topic}`}</code> brings back those from before{" "}
            {fullTime(backupMs)}.
          </p>
        )}
        <PlannedRemoval removal={{ kind: "deleteTopics", topics: [topic] }} />
        <TextField
          label={`Type its name: ${topic}`}
          spellcheck={false}
          value={typed}
          onChange={setTyped}
        />
      </Form>
    </Dialog>
  );
}
