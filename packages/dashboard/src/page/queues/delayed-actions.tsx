// Runs a delayed record now, or cancels it. Neither can be undone, so both ask first.

import type { ScheduledRecord } from "millrace";
import type { JSX } from "preact";
import { admin } from "../data/cluster.js";
import { fullTime } from "../data/format.js";
import { Button, notify } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { shownId } from "./shown-id.js";

export interface DelayedChange {
  readonly action: "Run now" | "Cancel";
  readonly record: ScheduledRecord;
}

export function DelayedButtons(props: {
  readonly record: ScheduledRecord;
  readonly look?: string;
  readonly onChoose: (change: DelayedChange) => void;
}): JSX.Element {
  const { look = "", onChoose, record } = props;
  return (
    <span class="actions">
      {(["Run now", "Cancel"] as const).map((action) => (
        <Button
          key={action}
          look={look}
          aria-label={`${action} ${record.recordId ?? record.id}`}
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
  const { deliverAt, id, recordId = id, topic } = record;
  const name = shownId(recordId);
  const cancels = action === "Cancel";
  const submit = async (): Promise<void> => {
    const isChanged = await (cancels
      ? admin.scheduled.cancel(id)
      : admin.scheduled.reschedule(id, { delayMs: 0 }));
    const outcome = cancels ? "is cancelled" : "is due now";
    notify(`${name} ${isChanged ? outcome : "was delivered or cancelled already"}.`);
    onClose();
  };
  return (
    <Dialog title={cancels ? `Cancel ${name}` : `Run ${name} now`} onClose={onClose}>
      <Form
        action={cancels ? "Cancel the record" : action}
        look={cancels ? "danger" : "main"}
        onSubmit={submit}
      >
        <p>
          The record is due at {fullTime(deliverAt)}. {cancels ? "No" : "Every"} group that reads{" "}
          {topic} will get it{cancels ? "" : " now"}.
        </p>
      </Form>
    </Dialog>
  );
}
