// Runs or removes one job that is in its topic. A removal cannot be undone, so it asks first.

import type { QueueJob } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { shownStateOf } from "../data/queues.js";
import { attempt, Button, notify } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { shownId } from "./shown-id.js";

export const REMOVAL =
  "Removed jobs do not run again, and get no dead letter. Their records stay in the topic. If they have children, a worker of this queue removes those, and they go on while it has none.";
export const ABORT = "A running job has its signal aborted.";

export function JobButtons(props: {
  readonly groupId: string;
  readonly job: QueueJob;
  readonly look?: string;
  readonly onRemove: (job: QueueJob) => void;
}): JSX.Element {
  const { groupId, job, look = "", onRemove } = props;
  const name = shownId(job.jobId);
  const retry = (): Promise<void> =>
    attempt(`run ${name}`, async () => {
      const isChanged = await admin.queues.retryNow(groupId, job);
      notify(`${name} ${isChanged ? "is due now" : "was not waiting for a retry any more"}.`);
    });
  return (
    <span class="actions">
      {shownStateOf(job) === "retrying" && (
        <Button look={look} aria-label={`Run now ${name}`} onClick={retry}>
          Run now
        </Button>
      )}
      <Button look={look} aria-label={`Remove ${name}`} onClick={() => onRemove(job)}>
        Remove…
      </Button>
    </span>
  );
}

export function RemoveDialog(props: {
  readonly groupId: string;
  readonly job: QueueJob;
  readonly onClose: () => void;
}): JSX.Element {
  const { groupId, job, onClose } = props;
  const name = shownId(job.jobId);
  const submit = async (): Promise<void> => {
    const isRemoved = await admin.queues.remove(groupId, job);
    notify(`${name} ${isRemoved ? "is removed" : "had ended already"}.`);
    onClose();
  };
  return (
    <Dialog title={`Remove ${name}`} onClose={onClose}>
      <Form action="Remove" look="danger" onSubmit={submit}>
        <p>
          {REMOVAL} {ABORT}
        </p>
      </Form>
    </Dialog>
  );
}
