// Replays or drops dead letters, after a confirmation.

import type { FailedRecord } from "millrace";
import type { JSX } from "preact";
import { useRef, useState } from "preact/hooks";
import { cluster } from "../../data/cluster.js";
import { count, plural } from "../../data/format.js";
import { type Polled, useSnapshot } from "../../data/polling.js";
import {
  countOf,
  describeReplay,
  heldNotes,
  type LetterFilter,
  type LetterOutcome,
  refusalIn,
  type Settled,
  settleLetters,
} from "../../data/records.js";
import { Button, notify, Pending } from "../../ui/bits.js";
import { Dialog, Form } from "../../ui/dialog.js";

/** All letters of the topic that meet the filter, or exactly the given ones. */
export interface Choice {
  readonly topic: string;
  readonly filter?: LetterFilter;
  readonly letters?: readonly FailedRecord[];
}

/** Called once for each dialog, which keeps its letters while the list behind it changes. */
type Choose = (signal: AbortSignal) => Choice | Promise<Choice>;
type Query = Parameters<typeof settleLetters>[1];

interface DialogProps {
  readonly choose: Choose;
  readonly onClose: () => void;
}

interface Plan {
  readonly topic: string;
  /** The outcome of a dry run. */
  readonly planned: Settled;
  /** Leaves the letters open that have arrived since the dry run. */
  carryOut(onProgress: (count: number) => void): Promise<Settled>;
}

function usePlan(choose: Choose, query: Query): Polled<Plan> {
  const choice = useRef<Choice>(undefined);
  return useSnapshot(async (signal): Promise<Plan> => {
    choice.current ??= await choose(signal);
    const { topic, ...chosen } = choice.current;
    const source = { client: cluster(), topic };
    const planned = await settleLetters(
      { ...source, signal },
      { ...query, ...chosen, isDryRun: true },
    );
    return {
      topic,
      planned,
      carryOut: (onProgress) =>
        settleLetters(source, { ...query, ...chosen, plan: planned, onProgress }),
    };
  }, query);
}

export function LetterActions(props: {
  /** The letters in the buttons' words, such as "12" or "all matches". */
  readonly subject: string;
  readonly disabled?: boolean;
  readonly choose: Choose;
}): JSX.Element {
  const { choose, disabled = false, subject } = props;
  const [action, setAction] = useState<"retry" | "remove">();
  const Confirmation = action === "remove" ? DropDialog : ReplayDialog;
  return (
    <div class="actions letter-actions">
      {!disabled && (
        <>
          <Button icon="again" look="main" onClick={() => setAction("retry")}>
            Retry {subject}…
          </Button>
          <Button onClick={() => setAction("remove")}>Remove {subject}…</Button>
        </>
      )}
      {action && <Confirmation choose={choose} onClose={() => setAction(undefined)} />}
    </div>
  );
}

const Progress = ({
  done,
  total,
}: {
  readonly done: number | undefined;
  readonly total: number;
}): JSX.Element | null =>
  done === undefined ? null : (
    <p class="foot">
      <progress max={total} value={done} aria-label="Done so far" />
      {count(done)} of {count(total)}
    </p>
  );

const isOpen = ({ fate }: LetterOutcome): boolean => fate === "open";
const restText = (rest: number): string =>
  rest > 0 ? ` ${count(rest)} had left the list already.` : "";

function ReplayDialog({ choose, onClose }: DialogProps): JSX.Element {
  const [done, setDone] = useState<number>();
  const [isForAll, setForAll] = useState(false);
  const [allowed, setAllowed] = useState<readonly string[]>([]);
  const [withHeld, setWithHeld] = useState(false);
  const { data: plan, error } = usePlan(choose, {
    action: "replay",
    allow: allowed,
    isForAll,
    withHeld,
  });
  const { count: dueCount = 0, outcomes = [] } = plan?.planned ?? {};
  const refusal = outcomes.find((outcome) => outcome.error)?.error?.errorMessage;
  const notes = new Set([
    ...outcomes.flatMap(describeReplay),
    ...(plan ? heldNotes(plan.topic, outcomes) : []),
    ...(refusal ? [refusal] : []),
  ]);
  const claims = outcomes.filter(
    ({ doubt, fate, topic }) =>
      allowed.includes(topic) || (doubt === "unproven" && (isForAll || fate === "open")),
  );
  const due = outcomes.filter(({ fate }) => fate !== "open");
  const heldCount = countOf(outcomes, ({ hold }) => hold);
  const topics = [...new Set(due.map(({ topic }) => topic))];
  const groups = [...new Set(due.flatMap(({ group }) => group ?? []))];
  const reachesAll = due.some(({ fate }) => fate === "all");
  const submit = async ({ carryOut, topic }: Plan): Promise<void> => {
    setDone(0);
    const settled = await carryOut(setDone);
    // Ids may have got newer jobs while the dialog was open.
    for (const text of withHeld ? [] : heldNotes(topic, settled.outcomes)) {
      notify(text);
    }
    const refused = refusalIn(settled);
    if (refused !== undefined) {
      throw refused;
    }
    notify(
      `${plural(settled.count, "record")} went back to the source topic.${restText(dueCount - settled.count - (countOf(settled.outcomes, isOpen) - countOf(outcomes, isOpen)))}`,
    );
    onClose();
  };
  return (
    <Dialog title={`Retry ${plan ? plural(dueCount, "record") : "records"}`} onClose={onClose}>
      <Form
        action="Retry"
        disabled={dueCount === 0}
        onSubmit={async () => plan && (await submit(plan))}
      >
        <ClaimedSources claims={claims} allowed={allowed} onChange={setAllowed} />
        <p>
          Each record goes back to its topic{topics.length > 0 && ` (${topics.join(", ")})`},{" "}
          {reachesAll
            ? "for every group that reads it."
            : `for the group that failed${groups.length > 0 ? `: ${groups.join(", ")}` : ""}.`}
        </p>
        {Array.from(notes, (note) => (
          <p key={note}>{note}</p>
        ))}
        {heldCount > 0 && (
          <label class="check">
            <input type="checkbox" checked={withHeld} onChange={() => setWithHeld(!withHeld)} />
            Also run {plural(heldCount, "superseded job")}, although old data may then replace new
          </label>
        )}
        {plan === undefined && <Pending error={error} />}
        <label class="check">
          <input type="checkbox" checked={isForAll} onChange={() => setForAll(!isForAll)} />
          Send to all groups, also those that have succeeded
        </label>
        <Progress done={done} total={dueCount} />
      </Form>
    </Dialog>
  );
}

/** Lists the source topics that only the letters' headers name, for the user to confirm. */
function ClaimedSources({
  allowed,
  claims,
  onChange,
}: {
  readonly claims: readonly LetterOutcome[];
  readonly allowed: readonly string[];
  readonly onChange: (allowed: readonly string[]) => void;
}): JSX.Element | null {
  const counts = new Map<string, number>();
  for (const claim of claims) {
    counts.set(claim.topic, (counts.get(claim.topic) ?? 0) + claim.count);
  }
  const toggle = (source: string): void =>
    onChange(
      allowed.includes(source) ? allowed.filter((each) => each !== source) : [...allowed, source],
    );
  return counts.size === 0 ? null : (
    <>
      <p>
        Some letters claim a source that this dead-letter topic is not named after. Each of its
        writers can claim any source, so choose only the topics whose letters belong here.
      </p>
      {Array.from(counts, ([source, letterCount]) => (
        <label key={source} class="check">
          <input
            type="checkbox"
            checked={allowed.includes(source)}
            onChange={() => toggle(source)}
          />
          Send {plural(letterCount, "record")} to {source}
        </label>
      ))}
    </>
  );
}

function DropDialog({ choose, onClose }: DialogProps): JSX.Element {
  const [done, setDone] = useState<number>();
  const { data: plan, error } = usePlan(choose, { action: "drop" });
  const total = plan?.planned.count ?? 0;
  const submit = async (): Promise<void> => {
    const removed = (await plan?.carryOut(setDone))?.count ?? 0;
    notify(`Removed ${plural(removed, "dead letter")}.${restText(total - removed)}`);
    onClose();
  };
  return (
    <Dialog
      title={`Remove ${plan ? plural(total, "dead letter") : "dead letters"}`}
      onClose={onClose}
    >
      <Form action="Remove" look="danger" disabled={total === 0} onSubmit={submit}>
        <p>The dead letters leave this list, and no group gets their records again.</p>
        {plan === undefined && <Pending error={error} />}
        <Progress done={done} total={total} />
      </Form>
    </Dialog>
  );
}
