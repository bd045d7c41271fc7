// One group: where it is in each partition, who its members are, and moving it elsewhere.

import type { GroupDescription, GroupMember } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin, reason } from "../../data/cluster.js";
import { count, duration, plural } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import { go, link } from "../../data/router.js";
import { deletedText, type PartitionLag } from "../../data/shared.js";
import { useWork } from "../../data/use-work.js";
import { type DescribedWork, verdictsOn, waitText, workWatch } from "../../data/work.js";
import { Button, notify, Pending, Problem, Waiting } from "../../ui/bits.js";
import { Dialog, Form } from "../../ui/dialog.js";
import { type Column, Table } from "../../ui/table.js";
import { usePlannedRemoval } from "../removal.js";
import { GroupState } from "./group-state.js";
import { LagChart } from "./lag-chart.js";
import { MoveGroup } from "./move-group.js";

const columns: readonly Column<PartitionLag>[] = [
  {
    title: "Topic",
    class: "name wide",
    cell: ({ topic }) => <a href={link(["topics", topic])}>{topic}</a>,
  },
  { title: "Partition", isNumber: true, cell: ({ partition }) => partition },
  {
    title: "Committed",
    isNumber: true,
    cell: ({ committedOffset, endOffset, partition, topic }) =>
      committedOffset === null ? (
        "–"
      ) : committedOffset < endOffset ? (
        <a
          href={link(["topics", topic, partition, committedOffset])}
          title="The record it will process next"
        >
          {count(committedOffset)}
        </a>
      ) : (
        count(committedOffset)
      ),
  },
  {
    title: "End",
    isNumber: true,
    class: "minor",
    // A group may commit past the transaction markers that follow the last record.
    cell: ({ committedOffset, endOffset, isOffline }) =>
      isOffline ? "offline" : count(Math.max(endOffset, committedOffset ?? 0)),
  },
  {
    title: "Lag",
    isNumber: true,
    cell: ({ isOffline, lag }) =>
      isOffline ? "–" : <b class={lag > 0 ? "lag" : ""}>{count(lag)}</b>,
  },
  {
    title: "Behind",
    isNumber: true,
    class: "minor",
    cell: ({ lagMs }) => (lagMs === null ? "–" : duration(lagMs)),
  },
  {
    title: "Failures",
    isNumber: true,
    class: "minor",
    cell: ({ attempts }) => (attempts === 0 ? "–" : count(attempts)),
  },
  { title: "Member", class: "data extra", cell: ({ memberId }) => memberId ?? <em>none</em> },
];

const memberColumns: readonly Column<GroupMember>[] = [
  { title: "Member", class: "data wide", cell: ({ memberId }) => memberId },
  {
    title: "Client",
    class: "data",
    cell: ({ clientId, instanceId }) => instanceId ?? clientId ?? <em>unnamed</em>,
  },
  { title: "Address", class: "data", cell: ({ clientHost }) => clientHost ?? "–" },
  {
    title: "Partitions",
    isNumber: true,
    cell: ({ partitions }) =>
      partitions.reduce((sum, { partitions: list }) => sum + list.length, 0),
  },
  { title: "Connection", cell: ({ isConnected }) => (isConnected ? "open" : "lost") },
];

const listLink = ({ type }: GroupDescription): JSX.Element =>
  type === "share" ? <a href={link(["queues"])}>Queues</a> : <a href={link(["groups"])}>Groups</a>;

function standingText({ deleted = 0, hasHiddenTopics, partitions }: DescribedWork): string {
  const lag = partitions.reduce((sum, row) => sum + row.lag, 0);
  if (hasHiddenTopics || partitions.some(({ isOffline }) => isOffline)) {
    return lag === 0 ? "Lag unknown" : `At least ${plural(lag, "record")} behind`;
  }
  if (lag > 0) {
    return `${plural(lag, "record")} behind`;
  }
  return deleted > 0 || partitions.length === 0 ? "Nothing to read" : "Up to date";
}

export function GroupView({ groupId }: { readonly groupId: string }): JSX.Element {
  const { data: group, error } = usePolling(() => admin.describeGroup(groupId), 2_000, groupId);
  // The members are shown even when the lag cannot be read.
  const lags = usePolling(() => workWatch().describe(groupId), 2_000, groupId);
  const health = useWork().data?.groups.find((each) => each.groupId === groupId);
  const [dialog, setDialog] = useState<"move" | "delete">();
  if (group === undefined) {
    return <Pending error={error} />;
  }
  const { deleted = 0, hasHiddenTopics, partitions: rows = [] } = lags.data ?? {};
  const failure = lags.error === undefined ? (health?.failure ?? null) : reason(lags.error);
  const lagError = failure === null ? undefined : `Could not read the lag: ${failure}`;

  // The state beside the title says so if the group has no members.
  const stuck = verdictsOn(rows).find(({ level, reason }) => level && reason !== "no-worker");
  const close = (): void => setDialog(undefined);
  return (
    <>
      <div class="head">
        <h1>
          {listLink(group)} <span>/</span> {groupId}
        </h1>
        <GroupState state={group.state} stall={health?.stall ?? null} deleted={deleted} />
        <span class="fill facts">{lags.data && standingText(lags.data)}</span>
        <Button icon="again" onClick={() => setDialog("move")}>
          Reset offsets…
        </Button>
        <Button
          icon="trash"
          look="bare"
          aria-label="Delete group"
          title="Delete group"
          onClick={() => setDialog("delete")}
        />
      </div>
      <Problem error={lagError} />
      {deleted > 0 && <Problem error={deletedText(groupId, deleted)} />}
      {hasHiddenTopics && <p class="quiet">The group also reads topics that you may not see.</p>}
      <Problem error={stuck && waitText(groupId, stuck)} />
      <LagChart groups={health === undefined ? [] : [health]} />
      {lags.data === undefined ? (
        failure === null ? (
          <Waiting />
        ) : null
      ) : (
        <Table
          label="Offsets and lag"
          columns={columns}
          rows={rows}
          keyOf={({ partition, topic }) => `${topic}-${partition}`}
        />
      )}
      <h2>Members</h2>
      {group.members.length === 0 ? (
        <p class="quiet">None at the moment. The group keeps its committed offsets.</p>
      ) : (
        <Table
          label="Members"
          columns={memberColumns}
          rows={group.members}
          keyOf={({ memberId }) => memberId}
        />
      )}
      {dialog === "move" ? <MoveGroup group={group} rows={rows} onClose={close} /> : null}
      {dialog === "delete" ? <DeleteGroup group={group} onClose={close} /> : null}
    </>
  );
}

function DeleteGroup({
  group: { groupId, members, type },
  onClose,
}: {
  readonly group: GroupDescription;
  readonly onClose: () => void;
}): JSX.Element {
  const plan = usePlannedRemoval({ kind: "deleteGroup", group: groupId });
  const remove = async (): Promise<void> => {
    await admin.deleteGroup(groupId);
    notify(`${groupId} is deleted.`);
    go(link(["groups"]));
  };
  return (
    <Dialog title={`Delete group ${groupId}?`} onClose={onClose}>
      <Form
        action="Delete group"
        look="danger"
        disabled={members.length > 0 || plan.isPending}
        onSubmit={remove}
      >
        <p>
          {members.length > 0
            ? `It has ${plural(members.length, "member")}: stop them first.`
            : "Its committed offsets are deleted, and retention stops waiting for it."}
        </p>
        {type === "share" ? (
          <Problem error="This group is a queue. A later worker runs all jobs that its topic still has, the finished ones again." />
        ) : null}
        {plan.text}
      </Form>
    </Dialog>
  );
}
