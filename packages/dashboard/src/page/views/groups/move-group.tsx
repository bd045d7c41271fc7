// Moves a group: shows old and new offsets before anything happens.

import type { GroupDescription, GroupLag, GroupMove, GroupTarget } from "millrace";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { admin } from "../../data/cluster.js";
import { count, fullTime, isUtc, plural } from "../../data/format.js";
import { useSnapshot } from "../../data/polling.js";
import { typedInteger } from "../../data/typed-number.js";
import { typedMoment } from "../../data/typed-time.js";
import { notify, Problem } from "../../ui/bits.js";
import { DatePicker } from "../../ui/date-picker.js";
import { Dialog, Field, Form, TextField } from "../../ui/dialog.js";
import { Select } from "../../ui/select.js";
import { usePlannedRemoval } from "../removal.js";

const choices = [
  ["earliest", "the oldest record", "", ""],
  ["latest", "the end: skip everything", "", ""],
  ["time", "a time", "10m, 2h, 2026-01-31 14:00", "Time"],
  ["offset", "an offset", "1041", "Offset"],
  ["by", "records back (-) or on (+)", "-100", "Records"],
] as const;

/** Neither field is set while the input is empty. */
function targetOf(choice: string, text: string): { target?: GroupTarget; error?: unknown } {
  if (choice === "earliest" || choice === "latest") {
    return { target: choice };
  }
  if (text.trim() === "") {
    return {};
  }
  if (choice === "time") {
    try {
      return { target: { timestamp: typedMoment(text, isUtc.value) } };
    } catch (error) {
      return { error };
    }
  }
  const number = typedInteger(text);
  if (choice === "by") {
    return number === undefined
      ? { error: "Expected a number of records, such as -100." }
      : { target: { by: number } };
  }
  return number === undefined || number < 0
    ? { error: "Expected an offset, such as 1041." }
    : { target: { offset: number } };
}

export function MoveGroup({
  group: { groupId, members },
  rows,
  onClose,
}: {
  readonly group: GroupDescription;
  readonly rows: readonly GroupLag[];
  readonly onClose: () => void;
}): JSX.Element {
  const [choice, setChoice] = useState<string>("earliest");
  const [text, setText] = useState("");
  const [topic, setTopic] = useState("");
  const topics = [...new Set(rows.map((row) => row.topic))];
  // A time such as "10m" is fixed when it is entered, so the plan that is shown is the one applied.
  const { error, target } = useMemo(() => targetOf(choice, text), [choice, text]);
  const atMs =
    typeof target === "object" && "timestamp" in target ? Number(target.timestamp) : undefined;
  const plan = useSnapshot(
    async () =>
      target === undefined
        ? []
        : admin.planGroupMove(groupId, target, topic === "" ? {} : { topic }),
    [target, topic],
  );
  const moves = plan.data ?? [];
  const offsets = moves.map(({ newOffset: offset, ...place }) => ({
    topic: place.topic,
    partition: place.partition,
    offset,
  }));
  const release = usePlannedRemoval(
    moves.some(({ skipped }) => skipped)
      ? { kind: "releaseHolds", group: groupId, offsets }
      : undefined,
  );
  const move = async (): Promise<void> => {
    await admin.alterGroupOffsets(groupId, offsets);
    onClose();
    notify(`The offsets of ${groupId} were reset in ${plural(moves.length, "partition")}.`);
  };
  const [, , example, valueLabel] = choices.find(([name]) => name === choice) ?? choices[0];
  return (
    <Dialog wide title={`Reset the offsets of ${groupId}`} onClose={onClose}>
      <Form
        action={
          moves.length === 0
            ? "Reset offsets"
            : `Reset offsets in ${plural(moves.length, "partition")}`
        }
        disabled={members.length > 0 || moves.length === 0 || release.isPending}
        onSubmit={move}
      >
        {members.length > 0 ? (
          <p class="problem">
            The group has {plural(members.length, "member")}. Stop them before you reset its
            offsets.
          </p>
        ) : null}
        <div class="row">
          <Field label="To">
            <Select options={choices} value={choice} onChange={setChoice} />
          </Field>
          {example === "" ? null : (
            <TextField label={valueLabel} placeholder={example} value={text} onChange={setText} />
          )}
          {choice === "time" ? <DatePicker atMs={atMs} onPick={setText} /> : null}
          {topics.length < 2 ? null : (
            <Field label="Topic">
              <Select
                options={[["", "all topics"], ...topics.map((name) => [name] as const)]}
                value={topic}
                onChange={setTopic}
              />
            </Field>
          )}
        </div>
        {atMs === undefined ? null : (
          <p class="understood">The group continues at the first record from {fullTime(atMs)}.</p>
        )}
        <Problem error={error ?? plan.error} />
        {moves.some(({ isCut }) => isCut) ? (
          <p class="quiet">
            A partition that does not reach that far gets the offset of its start or its end.
          </p>
        ) : null}
        {release.text}
        <Plan moves={moves} />
      </Form>
    </Dialog>
  );
}

function effect({ newOffset, oldOffset, repeated, skipped = 0 }: GroupMove): string {
  const isForward = newOffset > (oldOffset ?? newOffset);
  const effects = [isForward && `skips ${count(skipped)}`, repeated && `${count(repeated)} again`];
  return effects.filter(Boolean).join(", ") || "stays";
}

function Plan({ moves }: { readonly moves: readonly GroupMove[] }): JSX.Element | null {
  return moves.length === 0 ? null : (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, so the keyboard must reach it.
    <div class="plan" tabIndex={0}>
      <table>
        <thead>
          <tr>
            <th>Topic</th>
            <th class="number">Partition</th>
            <th class="number">Current offset</th>
            <th class="number">New offset</th>
            <th class="number">Records</th>
          </tr>
        </thead>
        <tbody>
          {moves.map((move) => (
            <tr key={`${move.topic}-${move.partition}`}>
              <td>{move.topic}</td>
              <td class="number">{move.partition}</td>
              <td class="number">{move.oldOffset === null ? "–" : count(move.oldOffset)}</td>
              <td class="number">{count(move.newOffset)}</td>
              <td class="number">{effect(move)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}
