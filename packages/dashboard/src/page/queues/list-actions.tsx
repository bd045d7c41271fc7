// Retries or removes all jobs of a state, or all matches of a search. Both ask first: a removal cannot
// be undone, and a retry of many jobs can flood their target.

import type { QueueJob } from "millrace";
import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { count, plural } from "../data/format.js";
import { Button, notify, Problem } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { ABORT, REMOVAL } from "./job-actions.js";
import { type DelayedJob, hasText, type JobSource, readMatches } from "./job-pages.js";

type Action = "Run" | "Remove";
type Listed = QueueJob | DelayedJob;

interface Selection<J> {
  readonly groupId: string;
  readonly state: "waiting" | "running" | "retrying" | "delayed";
  readonly source: JobSource<J>;
  readonly includes?: (job: J) => boolean;
  /** The text of the search; empty for all jobs of the state. */
  readonly text: string;
  /** The number of all jobs of the state. */
  readonly total: number;
}

/** A partition takes this many removals ahead of its workers. */
const MATCHES_MAX = 50_000;
/** Of more waiting or retrying jobs, the dialog makes no list. */
const LISTED_MAX = 1_000;

export function ListActions<J extends Listed>({
  onDone,
  ...selection
}: Selection<J> & { readonly onDone: () => void }): JSX.Element {
  const [action, setAction] = useState<Action>();
  const { state, text, total } = selection;
  const jobs = text === "" ? `all ${count(total)}` : "all matches";
  const close = (): void => {
    setAction(undefined);
    onDone();
  };
  return (
    <div class="actions job-list-actions">
      {(state === "retrying" || state === "delayed") && total > 0 && (
        <Button icon="again" onClick={() => setAction("Run")}>
          Run {jobs} now…
        </Button>
      )}
      {total > 0 && <Button onClick={() => setAction("Remove")}>Remove {jobs}…</Button>}
      {action && <ListDialog {...selection} action={action} onClose={close} />}
    </div>
  );
}

interface Found<J> {
  readonly searched: number;
  readonly jobs?: readonly J[];
  readonly error?: unknown;
}

/** Collects the matches once, so that the action applies to exactly the jobs that were counted. */
function useMatches<J extends Listed>(
  { includes, source, text }: Selection<J>,
  isNeeded: boolean,
): Found<J> {
  const [found, setFound] = useState<Found<J>>({ searched: 0 });
  useEffect(() => {
    let isOpen = isNeeded;
    const goesOn = (searched: number): boolean => {
      setFound({ searched });
      return isOpen;
    };
    const matches = (job: J): boolean => includes?.(job) !== false && hasText(job, text);
    readMatches(source, { matches, most: MATCHES_MAX }, goesOn).then(
      (jobs) => setFound({ searched: 0, jobs }),
      (error: unknown) => setFound({ searched: 0, error }),
    );
    return () => {
      isOpen = false;
    };
  }, []);
  return found;
}

function effectOf(action: Action, state: Selection<Listed>["state"]): string {
  if (action !== "Remove") {
    return "The jobs stop waiting, and start as soon as workers are free.";
  }
  if (state === "delayed") {
    return "The jobs are cancelled, so no group that reads their topic will get them.";
  }
  return state === "running" ? `${REMOVAL} ${ABORT}` : REMOVAL;
}

function ListDialog<J extends Listed>({
  action,
  onClose,
  ...selection
}: Selection<J> & { readonly action: Action; readonly onClose: () => void }): JSX.Element {
  const { groupId, state, text, total } = selection;
  // The brokers change all waiting or retrying jobs without a list of them.
  const [isLong] = useState(total > LISTED_MAX);
  const isSweep = text === "" && (state === "waiting" || state === "retrying") && isLong;
  const { error, jobs, searched } = useMatches(selection, !isSweep);
  const number = isSweep ? total : jobs?.length;
  const change = (): Promise<number> => {
    if (!isSweep) {
      return admin.queues[action === "Remove" ? "remove" : "retryNow"](groupId, jobs ?? []);
    }
    return action === "Remove"
      ? admin.queues.clear(groupId, { states: [state] })
      : admin.queues.retryAll(groupId);
  };
  const submit = async (): Promise<void> => {
    const changed = plural(await change(), "job");
    notify(action === "Remove" ? `Removed ${changed}.` : `Made ${changed} due now.`);
    onClose();
  };
  const counted = number === undefined ? `${state} jobs` : plural(number, `${state} job`);
  const subject = isSweep ? `all ${state} jobs` : counted;
  return (
    <Dialog title={`${action} ${subject}`} onClose={onClose}>
      <Form
        action={action === "Run" ? "Run now" : action}
        look={action === "Remove" ? "danger" : "main"}
        disabled={!number}
        onSubmit={submit}
      >
        {number === undefined && error === undefined && (
          <p>
            Searched {count(searched)} of {count(total)} jobs…
          </p>
        )}
        {isSweep && <p>These are {count(total)} jobs, and any that arrive until you confirm.</p>}
        {text !== "" && (
          <p class="job-text">
            This applies to the jobs that match “{text}”, on all pages. A search sees the first 256
            bytes of each value.
          </p>
        )}
        {jobs?.length === MATCHES_MAX && (
          <p>These are only the first jobs. Repeat this for the others.</p>
        )}
        <p>{effectOf(action, state)}</p>
        <Problem error={error} />
      </Form>
    </Dialog>
  );
}
