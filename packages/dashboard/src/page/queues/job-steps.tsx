// The steps of a job, and the dialog that notifies it.

import type { JobStatus, JobStep } from "millrace";
import { runsOn } from "millrace/internal";
import type { ComponentChildren, JSX } from "preact";
import { useState } from "preact/hooks";
import { admin, cluster } from "../data/cluster.js";
import { count, fullTime } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { deadlineOf, jobWaitText, shownStepState } from "../data/queues.js";
import { link, route } from "../data/router.js";
import { parseJson, stringifyJson } from "../data/shared.js";
import { Button, notify, Problem, State } from "../ui/bits.js";
import { Dialog, Field, Form } from "../ui/dialog.js";
import { type Column, Table } from "../ui/table.js";
import { JobChildren } from "./job-children.js";
import { RetryFrom } from "./retry-from.js";

type JobName = Parameters<typeof admin.queues.job>[1];

const tones = {
  done: "good",
  failed: "bad",
  retrying: "warn",
  waiting: "plain",
  "timed out": "warn",
  notified: "plain",
  abandoned: "plain",
} as const;

function detailOf({ children, error, name, value }: JobStep): ComponentChildren {
  if (children !== undefined) {
    const { count: all, done, failed, queue } = children;
    return (
      <a
        href={link(route.value.path, { ...Object.fromEntries(route.value.query), children: name })}
      >
        {count(done)} of {count(all)} done in {queue}, {count(failed)} failed
      </a>
    );
  }
  const text = error
    ? `${error.name}: ${error.message}`
    : value === undefined
      ? ""
      : stringifyJson(value);
  return <span title={text.slice(0, 1_000)}>{text.slice(0, 200)}</span>;
}

const columnsOf = (job: JobStatus): readonly Column<JobStep>[] => [
  { title: "Step", cell: ({ name }) => name },
  { title: "Kind", cell: ({ kind }) => kind },
  {
    title: "State",
    cell(step) {
      const state = shownStepState(step.state, job);
      return <State tone={tones[state]}>{state}</State>;
    },
  },
  { title: "Tries", isNumber: true, cell: ({ tries }) => tries ?? "–" },
  {
    title: "Finished",
    class: "minor",
    cell: ({ finishedAt }) => finishedAt && fullTime(finishedAt),
  },
  { title: "Detail", class: "wide", cell: detailOf },
];

/** It shows nothing for a queue without steps. */
export function JobSteps({
  groupId,
  isDelayed,
  name,
}: {
  readonly groupId: string;
  readonly isDelayed: boolean;
  readonly name: JobName;
}): JSX.Element {
  const [awaited, setAwaited] = useState<{ readonly job: JobStatus; readonly wait: string }>();
  const { data, error } = usePolling(
    async () => {
      const runs = await runsOn(cluster(), groupId);
      const job = runs && (await admin.queues.job(groupId, name));
      // The brokers describe an older job of a delayed job's id while that one is in the topic.
      const isOlder = isDelayed && job?.state !== "delayed";
      return runs && job && !isOlder ? { job, ...(await runs.stepsOf(job)) } : null;
    },
    2_000,
    [groupId, name],
  );
  const { job, steps = [], waitingFor = [] } = data ?? {};
  const parent = steps.find((step) => step.name === route.value.query.get("children"));
  return (
    <>
      <Problem error={error} />
      {steps.length > 0 && <h2>Steps</h2>}
      {waitingFor.map((wait) => {
        const untilMs = deadlineOf([wait]);
        return (
          <p key={wait.name}>
            The job waits for {jobWaitText(wait)}
            {untilMs !== undefined && `, until ${fullTime(untilMs)}`}.{" "}
            {job && wait.kind === "waitFor" && (
              <Button look="main" onClick={() => setAwaited({ job, wait: wait.name })}>
                Notify…
              </Button>
            )}
          </p>
        );
      })}
      {job && steps.length > 0 && (
        <Table label="Steps" columns={columnsOf(job)} rows={steps} keyOf={(step) => step.name} />
      )}
      {parent?.children && (
        <JobChildren key={parent.name} name={parent.name} of={parent.children} />
      )}
      {awaited && (
        <NotifyDialog groupId={groupId} {...awaited} onClose={() => setAwaited(undefined)} />
      )}
      {job?.state === "failed" && <RetryFrom job={job} steps={steps} />}
    </>
  );
}

function NotifyDialog(props: {
  readonly groupId: string;
  readonly job: JobStatus;
  readonly wait: string;
  readonly onClose: () => void;
}): JSX.Element {
  const { groupId, job, onClose, wait } = props;
  const [text, setText] = useState("true");
  const submit = async (): Promise<void> => {
    const value = parseJson(text);
    const runs = await runsOn(cluster(), groupId);
    const refusal = runs ? await runs.notify(job, wait, value) : "its steps are gone";
    if (refusal !== undefined) {
      throw new Error(`The job cannot get this notification, because ${refusal}.`);
    }
    notify(`The job is notified of ${wait}.`);
    onClose();
  };
  return (
    <Dialog title={`Notify ${wait}`} onClose={onClose}>
      <Form action="Notify" onSubmit={submit}>
        <Field label="Value" hint="JSON, which the job's waitFor returns">
          <textarea value={text} onInput={(event) => setText(event.currentTarget.value)} />
        </Field>
      </Form>
    </Dialog>
  );
}
