// Replays or drops dead letters, after a confirmation.

import type { FailedRecord } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { cluster } from "../../data/cluster.js";
import { count, plural } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import {
  countOf,
  describeReplay,
  heldNotes,
  type LetterOutcome,
  refusalIn,
  settleLetters,
} from "../../data/records.js";
import { Button, notify } from "../../ui/bits.js";
import { Dialog, Form } from "../../ui/dialog.js";

interface Choice {
  /** Letters of one topic. */
  readonly chosen: readonly FailedRecord[];
}

const topicOf = ({ chosen }: Choice): string => chosen[0]?.record.topic ?? "";

const settle = (
  choice: Choice,
  options: Parameters<typeof settleLetters>[1],
): ReturnType<typeof settleLetters> =>
  settleLetters(
    { client: cluster(), topic: topicOf(choice) },
    { ...options, letters: choice.chosen },
  );

export function LetterActions({
  onDone,
  ...choice
}: Choice & { readonly onDone: () => void }): JSX.Element {
  // The dialog keeps the letters that it has asked about, while the list behind it changes.
  const [asked, setAsked] = useState<Choice & { readonly drops: boolean }>();
  const { chosen } = choice;
  const withOrigin = chosen.filter(({ origin }) => origin !== undefined);
  const close = (): void => {
    setAsked(undefined);
    onDone();
  };
  const Confirmation = asked?.drops ? DropDialog : ReplayDialog;
  return (
    <div class="actions">
      <Button
        icon="again"
        look="main"
        disabled={withOrigin.length === 0}
        onClick={() => setAsked({ ...choice, chosen: withOrigin, drops: false })}
      >
        Retry {count(withOrigin.length)}…
      </Button>
      <Button disabled={chosen.length === 0} onClick={() => setAsked({ ...choice, drops: true })}>
        Remove {count(chosen.length)}…
      </Button>
      {asked && <Confirmation {...asked} onClose={close} />}
    </div>
  );
}

function ReplayDialog({
  onClose,
  ...choice
}: Choice & { readonly onClose: () => void }): JSX.Element {
  const [isForAll, setForAll] = useState(false);
  const [allowed, setAllowed] = useState<readonly string[]>([]);
  const [withHeld, setWithHeld] = useState(false);
  const query = { action: "replay", allow: allowed, isForAll, withHeld } as const;
  const plan = usePolling(
    () => settle(choice, { ...query, isDryRun: true }),
    0,
    JSON.stringify(query),
  );
  const { count: dueCount = 0, outcomes = [] } = plan.data ?? {};
  const refusal = outcomes.find(({ error }) => error)?.error?.errorMessage;
  const notes = new Set([
    ...outcomes.flatMap(describeReplay),
    ...heldNotes(topicOf(choice), outcomes),
    ...(refusal ? [refusal] : []),
  ]);
  const claims = outcomes.filter(
    ({ doubt, fate, topic }) =>
      allowed.includes(topic) || (doubt === "unproven" && (isForAll || fate === "open")),
  );
  const due = outcomes.filter(({ fate }) => fate !== "open");
  const heldCount = countOf(outcomes, ({ hold }) => hold);
  const topics = [...new Set(due.map(({ topic }) => topic))];
  const groups = [
    ...new Set((plan.data ? due : choice.chosen).flatMap(({ group }) => group ?? [])),
  ];
  const reachesAll = due.some(({ fate }) => fate === "all");
  const records = plural(dueCount, "record");
  const submit = async (): Promise<void> => {
    const settled = await settle(choice, query);
    // Ids may have got newer jobs while the dialog was open.
    for (const text of withHeld ? [] : heldNotes(topicOf(choice), settled.outcomes)) {
      notify(text);
    }
    const refused = refusalIn(settled);
    if (refused !== undefined) {
      throw refused;
    }
    notify(`${plural(settled.count, "record")} went back to the source topic.`);
    onClose();
  };
  return (
    <Dialog title={`Retry ${records}`} onClose={onClose}>
      <Form action="Retry" disabled={dueCount === 0} onSubmit={submit}>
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
        {plan.error !== undefined && (
          <p role="alert">The replay cannot be planned: {String(plan.error)}</p>
        )}
        <label class="check">
          <input type="checkbox" checked={isForAll} onChange={() => setForAll(!isForAll)} />
          Send to all groups, also those that have succeeded
        </label>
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

function DropDialog({ chosen, onClose }: Choice & { readonly onClose: () => void }): JSX.Element {
  const subject = plural(chosen.length, "dead letter");
  const submit = async (): Promise<void> => {
    await settle({ chosen }, { action: "drop" });
    notify(`Removed ${subject}.`);
    onClose();
  };
  return (
    <Dialog title={`Remove ${subject}`} onClose={onClose}>
      <Form action="Remove" look="danger" onSubmit={submit}>
        <p>The dead letters leave this list, and no group gets their records again.</p>
      </Form>
    </Dialog>
  );
}
