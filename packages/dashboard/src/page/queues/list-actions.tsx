// Retries or removes all jobs of a state, or all matches of a search. Both ask first: a removal cannot
// be undone, and a retry of many jobs can flood their target.

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { count, plural } from "../data/format.js";
import { useSnapshot } from "../data/polling.js";
import { Button, notify, Problem } from "../ui/bits.js";
import { Dialog, Form } from "../ui/dialog.js";
import { ABORT, REMOVAL } from "./job-actions.js";
import { filterText } from "./job-filter.js";
import { Unsure } from "./job-list.js";
import { isFiltering, type Job, type JobFilter, type JobSource, readMatches } from "./job-pages.js";

type Action = "Run" | "Remove";

interface Selection<J> {
  readonly groupId: string;
  readonly state: "waiting" | "running" | "retrying" | "suspended" | "delayed";
  readonly source: JobSource<J>;
  readonly filter: JobFilter;
  /** The number of all jobs of the state, or an upper bound. */
  readonly total: number;
  readonly isTotalExact: boolean;
  /** In a queue with steps, the brokers' change of all retrying jobs would include the suspended ones. */
  readonly hasSteps: boolean;
}

/** A partition takes this many removals ahead of its workers. */
const MATCHES_MAX = 50_000;
/** Of more waiting or retrying jobs, the dialog makes no list. */
const LISTED_MAX = 1_000;

export function ListActions<J extends Job>(selection: Selection<J>): JSX.Element {
  const [action, setAction] = useState<Action>();
  const { filter, isTotalExact, state, total } = selection;
  const jobs = isFiltering(filter) ? "all matches" : isTotalExact ? `all ${count(total)}` : "all";
  const close = (): void => setAction(undefined);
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

function effectOf(action: Action, state: Selection<Job>["state"]): string {
  if (action !== "Remove") {
    return "The jobs stop waiting, and start as soon as workers are free.";
  }
  if (state === "delayed") {
    return "The jobs are cancelled, so no group that reads their topic will get them.";
  }
  return state === "running" ? `${REMOVAL} ${ABORT}` : REMOVAL;
}

function ListDialog<J extends Job>({
  action,
  onClose,
  ...selection
}: Selection<J> & { readonly action: Action; readonly onClose: () => void }): JSX.Element {
  const { filter, groupId, hasSteps, source, state, total } = selection;
  // The brokers change all waiting or retrying jobs without a list of them.
  const [isLong] = useState(total > LISTED_MAX);
  const swept = state === "waiting" || (state === "retrying" && !hasSteps) ? state : undefined;
  const isSweep = !isFiltering(filter) && swept !== undefined && isLong;
  const [searched, setSearched] = useState(0);
  const search = {
    ...filter,
    most: MATCHES_MAX,
    onProgress: (found: { searched: number }) => setSearched(found.searched),
  };
  const { data, error } = useSnapshot(async (signal) =>
    isSweep ? undefined : await readMatches(source, { ...search, signal }),
  );
  const jobs = data?.jobs;
  const number = isSweep ? total : jobs?.length;
  const change = (): Promise<number> => {
    if (!isSweep) {
      return admin.queues[action === "Remove" ? "remove" : "retryNow"](groupId, jobs ?? []);
    }
    return action === "Remove"
      ? admin.queues.clear(groupId, { states: [swept] })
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
        {isFiltering(filter) && (
          <p class="job-text">This applies to the jobs that {filterText(filter)}, on all pages.</p>
        )}
        {jobs?.length === MATCHES_MAX && (
          <p>These are only the first jobs. Repeat this for the others.</p>
        )}
        <Unsure jobs={data?.unsure ?? []} />
        <p>{effectOf(action, state)}</p>
        <Problem error={error} />
      </Form>
    </Dialog>
  );
}
