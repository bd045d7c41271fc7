// Replays or drops dead letters, after a confirmation.

import type { DeadLetterTopic, FailedRecord } from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin, cluster } from "../../data/cluster.js";
import { count, plural } from "../../data/format.js";
import { usePolling } from "../../data/polling.js";
import {
  describeReplay,
  type JobVerdicts,
  judgeJobs,
  planReplay,
  type ReplayVerdict,
  replayLetters,
  sharedProducer,
} from "../../data/records.js";
import { hasLogin } from "../../data/shared.js";
import { Button, notify } from "../../ui/bits.js";
import { Dialog, Form } from "../../ui/dialog.js";

interface Choice {
  readonly letters: DeadLetterTopic;
  readonly chosen: readonly FailedRecord[];
}

/** Removes each letter from `open` once it is sent, so that a second try sends only the others. */
async function replay(
  letters: DeadLetterTopic,
  open: Set<FailedRecord>,
  {
    verdicts,
    permitted,
    withHeld,
  }: {
    readonly verdicts: ReadonlyMap<FailedRecord, ReplayVerdict>;
    readonly permitted: readonly FailedRecord[];
    readonly withHeld: boolean;
  },
): Promise<number> {
  const chosen = permitted.filter((letter) => open.has(letter));
  // Ids may have got newer jobs while the dialog was open.
  const jobs = await judgeJobs([{ letters, chosen }]);
  for (const text of withHeld ? [] : jobs.heldNotes) {
    notify(text);
  }
  const pages = [];
  for await (const page of jobs.due([{ letters, chosen }], { withHeld })) {
    pages.push({ ...page, verdicts });
  }
  const { errors, sentCount } = await replayLetters(pages, {
    async send(record, letter) {
      await sharedProducer().send(record);
      open.delete(letter);
    },
    warn: (text) => notify(text),
    guard: withHeld ? undefined : jobs.guard,
  });
  if (errors.length > 0) {
    throw errors[0];
  }
  return sentCount;
}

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
  chosen,
  letters,
  onClose,
}: Choice & { readonly onClose: () => void }): JSX.Element {
  const [isForAll, setForAll] = useState(false);
  const [open] = useState(() => new Set(chosen));
  const [allowed, setAllowed] = useState<readonly string[]>([]);
  const [withHeld, setWithHeld] = useState(false);
  const plan = usePolling(
    async () => {
      const jobs = await judgeJobs([{ letters, chosen }]);
      const sharesHeldJob = (letter: FailedRecord): boolean =>
        !withHeld && jobs.sharesHeldJob(letter);
      const request = { allowed, isForAll, isLoggedIn: await hasLogin(admin), sharesHeldJob };
      return { jobs, verdicts: await planReplay(cluster(), chosen, request) };
    },
    0,
    JSON.stringify([isForAll, allowed, withHeld]),
  );
  const { jobs, verdicts = new Map<FailedRecord, ReplayVerdict>() } = plan.data ?? {};
  const notes = new Set([...verdicts.values()].flatMap(describeReplay));
  const claimOf = (letter: FailedRecord): string | undefined => {
    const source = letter.origin?.topic ?? "";
    const { recipients, doubt } = verdicts.get(letter) ?? {};
    const needsConsent = doubt === "unproven" && (isForAll || recipients === "none");
    return needsConsent || allowed.includes(source) ? source : undefined;
  };
  const permitted = chosen.filter(
    (letter) =>
      (verdicts.get(letter)?.recipients ?? "none") !== "none" &&
      (withHeld || !jobs?.isHeld(letter)),
  );
  const topics = [...new Set(permitted.flatMap(({ origin }) => origin?.topic ?? []))];
  const groups = [...new Set((plan.data ? permitted : chosen).flatMap(({ group }) => group ?? []))];
  const reachesAll = permitted.some((letter) => verdicts.get(letter)?.recipients === "all");
  const records = plural(permitted.length, "record");
  const submit = async (): Promise<void> => {
    const sentCount = await replay(letters, open, { verdicts, permitted, withHeld });
    notify(`${plural(sentCount, "record")} went back to the source topic.`);
    onClose();
  };
  return (
    <Dialog title={`Retry ${records}`} onClose={onClose}>
      <Form action="Retry" disabled={permitted.length === 0} onSubmit={submit}>
        <ClaimedSources
          claims={chosen.flatMap((letter) => claimOf(letter) ?? [])}
          allowed={allowed}
          onChange={setAllowed}
        />
        <p>
          Each record goes back to its topic{topics.length > 0 && ` (${topics.join(", ")})`},{" "}
          {reachesAll
            ? "for every group that reads it."
            : `for the group that failed${groups.length > 0 ? `: ${groups.join(", ")}` : ""}.`}
        </p>
        {Array.from(notes, (note) => (
          <p key={note}>{note}</p>
        ))}
        {jobs && <HeldJobs jobs={jobs} isChecked={withHeld} onChange={setWithHeld} />}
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

/** Warns of the jobs that would put old data over new, and lets the user run them anyway. */
function HeldJobs({
  isChecked,
  jobs: { heldCount, heldNotes, warnings },
  onChange,
}: {
  readonly jobs: JobVerdicts;
  readonly isChecked: boolean;
  readonly onChange: (isChecked: boolean) => void;
}): JSX.Element {
  return (
    <>
      {[...(isChecked ? [] : heldNotes), ...warnings].map((note) => (
        <p key={note}>{note}</p>
      ))}
      {heldCount > 0 && (
        <label class="check">
          <input type="checkbox" checked={isChecked} onChange={() => onChange(!isChecked)} />
          Also run {plural(heldCount, "superseded job")}, although old data may then replace new
        </label>
      )}
    </>
  );
}

/** Lists the source topics that only the letters' headers name, for the user to confirm. */
function ClaimedSources({
  allowed,
  claims,
  onChange,
}: {
  /** One source for each letter. */
  readonly claims: readonly string[];
  readonly allowed: readonly string[];
  readonly onChange: (allowed: readonly string[]) => void;
}): JSX.Element | null {
  const counts = new Map<string, number>();
  for (const source of claims) {
    counts.set(source, (counts.get(source) ?? 0) + 1);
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

function DropDialog({
  chosen,
  letters,
  onClose,
}: Choice & { readonly onClose: () => void }): JSX.Element {
  const subject = plural(chosen.length, "dead letter");
  const submit = async (): Promise<void> => {
    await letters.demandFinish(chosen);
    await letters.finish(chosen);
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
