// Retries a failed job from one of its steps, after it has listed what the job forgets.

import type { JobStep, QueueJob } from "millrace";
import { runsOn } from "millrace/internal";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin, cluster } from "../data/cluster.js";
import { usePolling } from "../data/polling.js";
import { settleFailedJobs } from "../data/records.js";
import { Button, notify, Pending } from "../ui/bits.js";
import { Dialog, Field, Form } from "../ui/dialog.js";

interface Props {
  readonly job: QueueJob;
  readonly steps: readonly JobStep[];
}

export function RetryFrom({ job, steps }: Props): JSX.Element | null {
  // The dialog keeps its job while the page behind it changes.
  const [chosen, setChosen] = useState<Props>();
  const own = steps.filter(({ kind }) => kind === "step");
  return own.length === 0 ? null : (
    <>
      <p>
        <Button onClick={() => setChosen({ job, steps: own })}>Retry from a step…</Button>
      </p>
      {chosen && <RetryDialog {...chosen} onClose={() => setChosen(undefined)} />}
    </>
  );
}

function RetryDialog({
  job,
  onClose,
  steps,
}: Props & { readonly onClose: () => void }): JSX.Element {
  const { jobId, offset, partition, topic } = job;
  const failed = steps.findLast(({ state }) => state === "failed") ?? steps.at(-1);
  const [from, setFrom] = useState(failed?.name ?? "");
  const { data, error } = usePolling(
    async () => ({ from, steps: await (await runsOn(cluster(), topic))?.forgottenFrom(job, from) }),
    0,
    from,
  );
  const forgotten = data?.from === from ? data.steps : undefined;
  const submit = async (): Promise<void> => {
    // The page may show an older record of the id, whose steps the list above describes.
    const latest = await admin.queues.job(topic, { topic, jobId });
    const isSame = latest.partition === partition && latest.offset === offset;
    const source = { client: cluster(), groupId: topic, topic };
    if (
      !isSame ||
      (await settleFailedJobs(source, { action: "replay", jobId, from })).count === 0
    ) {
      throw new Error("The job has been retried or dropped already, or a newer job has its id.");
    }
    notify(`The job runs again from ${from}.`);
    onClose();
  };
  return (
    <Dialog title="Retry from a step" onClose={onClose}>
      <Form action="Forget and retry" disabled={forgotten === undefined} onSubmit={submit}>
        <Field label="Step">
          <select value={from} onChange={(event) => setFrom(event.currentTarget.value)}>
            {steps.map(({ name }) => (
              <option key={name} value={name}>
                {name}
              </option>
            ))}
          </select>
        </Field>
        {forgotten === undefined ? (
          <Pending error={error} />
        ) : (
          <>
            <p>
              The job forgets these steps, and runs them again. What they have done is not undone.
            </p>
            <ul>
              {forgotten.map(({ name, state }) => (
                <li key={name}>
                  {name} ({state})
                </li>
              ))}
            </ul>
          </>
        )}
      </Form>
    </Dialog>
  );
}
