// Runs a delayed record now, or removes it. Neither can be undone, so both ask first.

import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { fullTime } from "../data/format.js";
import { Button, notify } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import type { DelayedJob } from "./job-pages.js";
import { shownId } from "./shown-id.js";

export interface DelayedChange {
  readonly action: "Run now" | "Remove";
  readonly record: DelayedJob;
}

export function DelayedButtons(props: {
  readonly record: DelayedJob;
  readonly look?: string;
  readonly onChoose: (change: DelayedChange) => void;
}): JSX.Element {
  const { look = "", onChoose, record } = props;
  return (
    <span class="actions">
      {(["Run now", "Remove"] as const).map((action) => (
        <Button
          key={action}
          look={look}
          aria-label={`${action} ${record.jobId}`}
          onClick={() => onChoose({ action, record })}
        >
          {action}…
        </Button>
      ))}
    </span>
  );
}

export function DelayedDialog({
  action,
  onClose,
  record,
}: DelayedChange & { readonly onClose: () => void }): JSX.Element {
  const { deliverAt, id, jobId, topic } = record;
  const name = shownId(jobId);
  const removes = action === "Remove";
  const submit = async (): Promise<void> => {
    const isChanged = await (removes
      ? admin.scheduled.cancel(id)
      : admin.scheduled.reschedule(id, { delayMs: 0 }));
    const outcome = removes ? "is removed" : "is due now";
    notify(`${name} ${isChanged ? outcome : "was delivered or removed already"}.`);
    onClose();
  };
  return (
    <Dialog title={removes ? `Remove ${name}` : `Run ${name} now`} onClose={onClose}>
      <Form action={action} look={removes ? "danger" : "main"} onSubmit={submit}>
        <p>
          The record is due at {fullTime(deliverAt)}. {removes ? "No" : "Every"} group that reads{" "}
          {topic} will get it{removes ? "" : " now"}.
        </p>
      </Form>
    </Dialog>
  );
}
