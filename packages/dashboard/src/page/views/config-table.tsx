// Settings with their meaning, edited in place. Values that differ from the default come first.

import {
  type ConfigChange,
  type ConfigEntry,
  type ConfigResource,
  isMillraceError,
} from "millrace";
import type { JSX } from "preact";
import { useState } from "preact/hooks";
import { admin } from "../data/cluster.js";
import { bytes, exactDuration } from "../data/format.js";
import { usePolling } from "../data/polling.js";
import { pasteable, plainSetting, type RemovalPlan } from "../data/shared.js";
import { attempt, Button, notify, Pending, Problem } from "../ui/bits.js";
import { Dialog, Form, TextField } from "../ui/dialog.js";
import { Command } from "./command.js";
import { PlanText, planOf } from "./removal.js";
import "./config-table.css";

const sources: Readonly<Record<string, string>> = {
  topic: "set here",
  node: "set here",
  broker: "set for the broker",
  cluster: "set for the cluster",
  default: "default",
};

const hasNoEffect = ({ documentation }: ConfigEntry): boolean =>
  documentation?.startsWith("No effect") === true;

/** Returns the source of a value that is set on the resource itself, and the command that sets one. */
function scopeOf(
  resource: ConfigResource,
  setting: string,
): { readonly source: string; readonly command: string } {
  if (resource === "cluster") {
    return { source: "cluster", command: pasteable`millrace config set ${setting}` };
  }
  return "topic" in resource
    ? {
        source: "topic",
        command: pasteable`millrace topics alter ${resource.topic} --set ${setting}`,
      }
    : {
        source: "node",
        command: pasteable`millrace config set --node ${resource.broker} ${setting}`,
      };
}

const ownFirst = (one: ConfigEntry, other: ConfigEntry): number =>
  Number(one.source === "default") - Number(other.source === "default") ||
  Number(hasNoEffect(one)) - Number(hasNoEffect(other)) ||
  (one.key < other.key ? -1 : 1);

export function ConfigTable({ resource }: { readonly resource: ConfigResource }): JSX.Element {
  const { data, error } = usePolling(
    // A node that is away is said to be, soon.
    () => admin.describeConfig(resource, { timeoutMs: 3_000 }),
    5_000,
    resource,
  );
  const [editing, setEditing] = useState<ConfigEntry>();
  if (data === undefined && isMillraceError(error) && error.code === "BROKER_NOT_AVAILABLE") {
    return (
      <Problem error="Could not read the configuration: the node is down or does not exist." />
    );
  }
  if (data === undefined) {
    return <Pending error={error} />;
  }
  return (
    <>
      <dl class="settings">
        {[...data.entries].sort(ownFirst).map((entry) => (
          <div key={entry.key} class={entry.source === "default" ? "" : "own"}>
            <dt>
              <code>{entry.key}</code>
              <small>{sources[entry.source] ?? entry.source}</small>
            </dt>
            <dd>
              <b>{entry.isSensitive ? "hidden" : readable(entry)}</b>
              <p>{entry.documentation}</p>
            </dd>
            <dd>
              {entry.isReadOnly ? null : (
                <Button aria-label={`Change ${entry.key}`} onClick={() => setEditing(entry)}>
                  Change…
                </Button>
              )}
            </dd>
          </div>
        ))}
      </dl>
      {editing === undefined ? null : (
        <EditSetting resource={resource} entry={editing} onClose={() => setEditing(undefined)} />
      )}
    </>
  );
}

/** Long numbers with what they come to. */
function readable({ key, value }: ConfigEntry): JSX.Element {
  const number = Number(value);
  if (number === Number.MAX_SAFE_INTEGER) {
    return <>no limit</>;
  }
  const isLong = Number.isInteger(number) && number >= 1000;
  const meaning =
    isLong && key.endsWith(".ms")
      ? exactDuration(number)
      : isLong && key.includes("bytes")
        ? bytes(number)
        : "";
  return (
    <>
      {value === null || value === "" ? "none" : value} <small>{meaning}</small>
    </>
  );
}

function EditSetting({
  resource,
  entry,
  onClose,
}: {
  readonly resource: ConfigResource;
  readonly entry: ConfigEntry;
  readonly onClose: () => void;
}): JSX.Element {
  const [value, setValue] = useState(entry.value ?? "");
  const { command, source } = scopeOf(resource, `${entry.key}=${value}`);
  const [asked, setAsked] = useState<{ change: ConfigChange; plan: RemovalPlan }>();
  const apply = async (change: ConfigChange): Promise<void> => {
    await admin.alterConfig(resource, change);
    onClose();
    notify(`${entry.key} is changed.`);
  };
  const propose = async (change: ConfigChange): Promise<void> => {
    await admin.alterConfig(resource, change, { validateOnly: true });
    const plan = await planOf({ kind: "settings", resource, change });
    if (plan.lines.length === 0) {
      await apply(change);
    } else {
      setAsked({ change, plan });
    }
  };
  const save = (): Promise<void> =>
    propose({ set: { [entry.key]: plainSetting(entry.key, value) } });
  const reset = (): Promise<void> => propose({ delete: [entry.key] });
  if (asked !== undefined) {
    return (
      <Dialog title={entry.key} onClose={onClose}>
        <ConfirmChange
          plan={asked.plan}
          onBack={() => setAsked(undefined)}
          onConfirm={() => apply(asked.change)}
        />
      </Dialog>
    );
  }
  return (
    <Dialog title={entry.key} onClose={onClose}>
      <Form action="Change" disabled={value === entry.value} onSubmit={save}>
        <p>{entry.documentation}</p>
        <TextField
          label="Value"
          hint={
            entry.key.endsWith(".ms")
              ? "Milliseconds, or a duration such as 7d or 1h30m"
              : undefined
          }
          spellcheck={false}
          value={value}
          onChange={setValue}
        />
        <Command text={command} />
        {entry.source === source ? (
          <Button look="link" onClick={() => attempt(`reset ${entry.key}`, reset)}>
            Reset to default
            {entry.fallback === undefined ? null : (
              <>: {readable({ ...entry, value: entry.fallback })}</>
            )}
          </Button>
        ) : null}
      </Form>
    </Dialog>
  );
}

/** The box keeps a double click on "Change" from confirming the loss too. */
function ConfirmChange({
  onBack,
  onConfirm,
  plan,
}: {
  readonly plan: RemovalPlan;
  readonly onBack: () => void;
  readonly onConfirm: () => Promise<void>;
}): JSX.Element {
  const [isAccepted, setAccepted] = useState(!plan.losesRecords);
  return (
    <Form action="Change anyway" look="danger" disabled={!isAccepted} onSubmit={onConfirm}>
      <PlanText plan={plan} />
      {plan.losesRecords && (
        <label class="check">
          <input type="checkbox" checked={isAccepted} onChange={() => setAccepted(!isAccepted)} />
          Delete this data permanently
        </label>
      )}
      <Button look="link" onClick={onBack}>
        Choose another value
      </Button>
    </Form>
  );
}
