// Shows a job's last error, and the actions that are still possible.

import type { QueueJob } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { Snippet } from "../ui/bits.js";
import { JobButtons, RemoveDialog } from "./job-actions.js";
import { When } from "./job-texts.js";

interface Props {
  readonly groupId: string;
  readonly job: QueueJob;
  readonly onChange: () => void;
}

export function JobReport(props: Props): JSX.Element | null {
  const { state } = props.job;
  // The page shows the dead letter of a failed job, which also has the stack.
  return state === "failed" || state === "removed" ? null : <Unfinished {...props} />;
}

function Unfinished({ groupId, job, onChange }: Props): JSX.Element {
  const [isRemoving, setRemoving] = useState(false);
  const { error, failedAt } = job;
  const close = (): void => {
    setRemoving(false);
    onChange();
  };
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
      {error === undefined && job.state === "retrying" && (
        <p class="quiet">
          No error is known: the job was postponed, its worker reported none, or the broker has
          changed since.
        </p>
      )}
      <JobButtons
        groupId={groupId}
        job={job}
        onRemove={() => setRemoving(true)}
        onChange={onChange}
      />
      {isRemoving && <RemoveDialog groupId={groupId} job={job} onClose={close} />}
    </>
  );
}
