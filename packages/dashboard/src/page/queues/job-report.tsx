// Shows a job's last error, and the actions that are still possible.

import type { QueueJob } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { shownStateOf } from "../data/queues.js";
import { Snippet } from "../ui/bits.js";
import { JobButtons, RemoveDialog } from "./job-actions.js";
import { When } from "./job-texts.js";

interface Props {
  readonly groupId: string;
  readonly job: QueueJob;
}

export function JobReport(props: Props): JSX.Element | null {
  const { state } = props.job;
  // The page shows the dead letter of a failed job, which also has the stack.
  return state === "failed" || state === "removed" ? null : <Unfinished {...props} />;
}

function Unfinished({ groupId, job }: Props): JSX.Element {
  // The page may turn to a later job of the id while the dialog is open.
  const [removed, setRemoved] = useState<QueueJob>();
  const { error, failedAt } = job;
  return (
    <>
      {error !== undefined && (
        <>
          <h2>
            Last error
            {failedAt !== undefined && (
              <>
                , <When atMs={failedAt} />
              </>
            )}
          </h2>
          <div class="job-last-error">
            <Snippet label="the error" code={error} />
          </div>
        </>
      )}
      {error === undefined && shownStateOf(job) === "retrying" && (
        <p class="quiet">
          No error is known: the job was postponed, its worker reported none, or the broker has
          changed since.
        </p>
      )}
      <JobButtons groupId={groupId} job={job} onRemove={setRemoved} />
      {removed && (
        <RemoveDialog groupId={groupId} job={removed} onClose={() => setRemoved(undefined)} />
      )}
    </>
  );
}
