// The state of the backups, and the topics in each of them.

import type { BackupStatus } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { act } from "../data/actions.js";
import { admin, cluster } from "../data/cluster.js";
import { ago, bytes, count, fullTime, plural } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { link, route, setQuery } from "../data/router.js";
import type { ResponseOf } from "../data/shared.js";
import { Button, Empty, Missing, notify, Problem, Snippet, State } from "../ui/bits.js";
import { Select } from "../ui/select.js";
import { type Column, Table } from "../ui/table.js";
import { RestoreDialog, type RestoreSource } from "./restore-dialog.js";

type Listing = ResponseOf<"listBackups">;
type Backup = NonNullable<Listing["backup"]>;
type SavedTopic = Backup["topics"][number];

async function readBackups(atMs: number | null): Promise<Listing> {
  return (await cluster().request("any", "listBackups", { atMs })).body;
}

const columnsOf = (
  existing: ReadonlySet<string>,
  onRestore: (topic: string) => void,
): readonly Column<SavedTopic>[] => [
  {
    title: "Topic",
    class: "name wide",
    cell: ({ name }) =>
      existing.has(name) ? (
        <a href={link(["topics", name])}>{name}</a>
      ) : (
        <>
          {name} <em>deleted</em>
        </>
      ),
  },
  { title: "Partitions", isNumber: true, cell: ({ partitions }) => count(partitions) },
  { title: "Size", isNumber: true, cell: ({ sizeBytes }) => bytes(sizeBytes) },
  {
    title: "Action",
    isNumber: true,
    class: "plain",
    cell: ({ name }) => (
      <Button look="link" aria-label={`Restore ${name}`} onClick={() => onRestore(name)}>
        Restore…
      </Button>
    ),
  },
];

function BackupState({ isOneMoment, state }: Backup): JSX.Element {
  if (state !== "complete") {
    return <State tone="bad">{state}</State>;
  }
  return isOneMoment ? (
    <State tone="good">complete</State>
  ) : (
    <State tone="warn">complete, no single moment</State>
  );
}

function Contents({
  status,
  existing,
  onRestore,
}: {
  readonly status: BackupStatus;
  readonly existing: ReadonlySet<string>;
  readonly onRestore: (source: RestoreSource) => void;
}): JSX.Element {
  const atMs = Number(route.value.query.get("at")) || null;
  // Each listing reads the object store, so it is repeated mainly after a backup.
  const { data, error } = usePolling(() => readBackups(atMs), 60_000, `${atMs} ${status.timeMs}`);
  if (data === undefined) {
    return <Missing what="the backups" error={error} />;
  }
  const { backup, timesMs } = data;
  if (backup === null) {
    return atMs === null ? (
      <Empty title="The store has no backup yet" />
    ) : (
      <Empty title="This backup has expired">
        <a href={link(["cluster", "backups"])}>Show the newest one</a>
      </Empty>
    );
  }
  return (
    <>
      <div class="head">
        <Select
          label="Backup"
          options={timesMs.toReversed().map((timeMs) => [timeMs, fullTime(timeMs)])}
          value={backup.timeMs}
          onChange={(at) => setQuery({ at })}
        />
        <BackupState {...backup} />
        <span class="fill facts">The store has {plural(timesMs.length, "backup")}.</span>
      </div>
      <Table
        label="Topics in the backup"
        columns={columnsOf(existing, (topic) => onRestore({ topic, atMs: backup.timeMs }))}
        rows={backup.topics.toSorted((one, other) => one.name.localeCompare(other.name))}
        keyOf={({ name }) => name}
      />
    </>
  );
}

interface BackupRequest {
  readonly isBusy?: boolean;
  readonly error?: unknown;
  /** The last complete backup at the failure. A later one ends the error. */
  readonly lastBackupMs?: number | null;
}

export function BackupsView(): JSX.Element {
  const { data, error } = usePolling(
    () => Promise.all([admin.backups.status(), admin.listTopics()]),
    3_000,
  );
  const [source, setSource] = useState<RestoreSource>();
  const [request, setRequest] = useState<BackupRequest>({});
  if (data === undefined) {
    return <Missing what="the backups" error={error} />;
  }
  const [status, topics] = data;
  if (status.url === null) {
    return (
      <Empty title="Backups are off">
        <p>
          With this setting, the brokers copy everything to S3 or a directory every five minutes:
        </p>
        <Snippet
          label="the command"
          code="millrace start --set remote.storage.url=s3://BUCKET/PATH"
        />
      </Empty>
    );
  }
  const existing = new Set(topics.map(({ name }) => name));
  const backUp = async (): Promise<void> => {
    setRequest({ isBusy: true });
    try {
      await act(() => admin.backups.create());
      setRequest({});
      notify("The backup is complete.");
    } catch (failure) {
      setRequest({ error: failure, lastBackupMs: status.timeMs });
    }
  };
  return (
    <>
      <div class="head">
        <span class="fill facts">
          Last complete backup: {status.timeMs === null ? "none" : ago(status.timeMs, Date.now())},
          in <code>{status.url}</code>
        </span>
        <Button onClick={() => setSource({ topic: "" })}>Restore by name…</Button>
        <Button look="main" disabled={request.isBusy === true} onClick={backUp}>
          {request.isBusy === true ? "Backing up…" : "Back up now"}
        </Button>
      </div>
      <Problem
        error={
          status.problem ?? (request.lastBackupMs === status.timeMs ? request.error : undefined)
        }
      />
      <Contents status={status} existing={existing} onRestore={setSource} />
      {source === undefined ? null : (
        <RestoreDialog source={source} existing={existing} onClose={() => setSource(undefined)} />
      )}
    </>
  );
}
