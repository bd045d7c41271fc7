// Restores a topic from a backup, and shows the progress and the warnings.

import type { RestoredTopic, RestoreProgress } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { bytes, fullTime } from "../data/format.js";
import { go, link } from "../data/router.js";
import { pasteable } from "../data/shared.js";
import { notify, Problem } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { NameField } from "../ui/fields.js";
import { Command } from "../views/command.js";

export interface RestoreSource {
  readonly topic: string;
  /** Default: the newest backup that has the topic. */
  readonly atMs?: number;
}

const Progress = ({ doneBytes, problem, totalBytes }: RestoreProgress): JSX.Element => (
  <>
    <p class="foot">
      <progress max={Math.max(1, totalBytes)} value={doneBytes} aria-label="Restored so far" />
      {bytes(doneBytes)} of {bytes(totalBytes)}
    </p>
    <Problem error={problem ?? undefined} />
  </>
);

const Outcome = ({ name, timeMs, warnings }: RestoredTopic): JSX.Element => (
  <Form action="Open the topic" onSubmit={async () => go(link(["topics", name]))}>
    <p>
      {name} is restored from the backup of {fullTime(timeMs)}.
    </p>
    {warnings.map((warning) => (
      <Problem key={warning} error={warning} />
    ))}
  </Form>
);

export function RestoreDialog({
  source,
  existing,
  onClose,
}: {
  readonly source: RestoreSource;
  readonly existing: ReadonlySet<string>;
  readonly onClose: () => void;
}): JSX.Element {
  const { atMs } = source;
  const [topic, setTopic] = useState(source.topic);
  const [typedName, setName] = useState<string>();
  const [progress, setProgress] = useState<RestoreProgress>();
  const [restored, setRestored] = useState<RestoredTopic>();
  const name = typedName ?? (existing.has(topic) ? `${topic}-restored` : topic);
  const isTaken = progress === undefined && existing.has(name);
  const restore = async (closed: AbortSignal): Promise<void> => {
    // The restore makes its topic exist, which must not change the suggested name.
    setName(name);
    try {
      const result = await admin.restoreTopic(topic, { as: name, atMs, onProgress: setProgress });
      setRestored(result);
      if (closed.aborted) {
        notify([`${name} is restored.`, ...result.warnings].join(" "), link(["topics", name]));
      }
    } finally {
      setProgress(undefined);
    }
  };
  const at = atMs === undefined ? [] : ["--at", new Date(atMs).toISOString()];
  const origin =
    atMs === undefined ? "the newest backup that has it" : `the backup of ${fullTime(atMs)}`;
  return (
    <Dialog title="Restore a topic" onClose={onClose}>
      {restored === undefined ? (
        <Form action="Restore" disabled={topic === "" || name === "" || isTaken} onSubmit={restore}>
          <NameField
            label="Topic"
            hint={`It returns with its settings and group offsets, from ${origin}.`}
            value={topic}
            onChange={setTopic}
          />
          <NameField
            label="Restore as"
            hint={
              isTaken
                ? `${name} exists. Choose another name.`
                : "A restore never changes an existing topic."
            }
            value={name}
            onChange={setName}
          />
          <Command
            text={pasteable`millrace topics restore ${topic} ${at} ${name === topic ? [] : ["--as", name]}`}
          />
          {progress === undefined ? null : <Progress {...progress} />}
        </Form>
      ) : (
        <Outcome {...restored} />
      )}
    </Dialog>
  );
}
