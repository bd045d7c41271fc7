// One subject: its compatibility level, and two of its versions side by side.

import { compatibilityLevels, schemaText } from "@millrace/client-schemas";
import type { CompatibilityLevel, SchemaVersion } from "millrace";
import type { JSX } from "preact";
import { useMemo, useState } from "preact/hooks";
import { usePolling } from "../data/polling.js";
import { route, setQuery } from "../data/router.js";
import { Button, CopyButton, Pending } from "../ui/bits.js";
import { Dialog, Field, Form } from "../ui/dialog.js";
import { Select } from "../ui/select.js";
import { diffLines } from "./line-diff.js";
import { callOptions, registry } from "./registry.js";
import "./diff.css";

interface Subject {
  readonly level: CompatibilityLevel;
  readonly versions: readonly number[];
  readonly shown: SchemaVersion;
  /** Undefined for the first version. */
  readonly base: SchemaVersion | undefined;
}

async function load(subject: string, query: URLSearchParams): Promise<Subject> {
  const schemas = registry();
  const [level, versions, shown] = await Promise.all([
    schemas.compatibility(subject, callOptions),
    schemas.versions(subject, callOptions),
    schemas.get(subject, Number(query.get("version")) || "latest", callOptions),
  ]);
  const number = Number(query.get("base")) || versions.findLast((each) => each < shown.version);
  const base = number === undefined ? undefined : await schemas.get(subject, number, callOptions);
  return { level, versions, shown, base };
}

export function SubjectView({ subject }: { readonly subject: string }): JSX.Element {
  const { query } = route.value;
  const { data, error } = usePolling(() => load(subject, query), 10_000, query.toString());
  const [isChanging, setChanging] = useState(false);
  const closeDialog = (): void => setChanging(false);
  return (
    <>
      <div class="head">
        <h1>{subject}</h1>
        {data === undefined ? null : (
          <>
            <VersionChoice label="Version" name="version" all={data.versions} chosen={data.shown} />
            {data.base === undefined ? null : (
              <VersionChoice
                label="Compare with"
                name="base"
                all={data.versions}
                chosen={data.base}
              />
            )}
            <span class="fill">Compatibility: {data.level}</span>
            <Button onClick={() => setChanging(true)}>Change the level…</Button>
            <CopyButton label="Copy the schema" text={() => schemaText(data.shown)} />
          </>
        )}
      </div>
      {data === undefined ? <Pending error={error} /> : <Diff {...data} />}
      {isChanging && data !== undefined ? (
        <LevelDialog subject={subject} level={data.level} onClose={closeDialog} />
      ) : null}
    </>
  );
}

function VersionChoice(props: {
  readonly label: string;
  readonly name: string;
  readonly all: readonly number[];
  readonly chosen: SchemaVersion;
}): JSX.Element {
  const { all, chosen, label, name } = props;
  return (
    <Select
      label={label}
      options={all.map((version) => [version, `${label} ${version}`])}
      value={chosen.version}
      onChange={(version) => setQuery({ base: undefined, [name]: version })}
    />
  );
}

const titleOf = ({ id, schemaType, version }: SchemaVersion): string =>
  `Version ${version} · ${schemaType} · id ${id}`;

function textOf(schema: SchemaVersion): string {
  const references = (schema.references ?? []).map(
    ({ name, subject, version }) => `// references ${name}: ${subject}, version ${version}`,
  );
  return [...references, schemaText(schema)].join("\n");
}

function Diff({ base, shown }: Subject): JSX.Element {
  const after = textOf(shown);
  const before = base === undefined ? after : textOf(base);
  const rows = useMemo(() => diffLines(before, after), [before, after]);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, so the keyboard must reach it.
    <section class="diff" aria-label="Schema" tabIndex={0}>
      <table>
        <thead>
          <tr>
            {base === undefined ? null : <th scope="col">{titleOf(base)}</th>}
            <th scope="col">{titleOf(shown)}</th>
          </tr>
        </thead>
        <tbody>
          {rows.map((row, index) => {
            const isSame = row.before === row.after;
            return (
              <tr key={index}>
                {base === undefined ? null : (
                  <td>
                    {isSame || row.before === undefined ? row.before : <del>{row.before}</del>}
                  </td>
                )}
                <td>{isSame || row.after === undefined ? row.after : <ins>{row.after}</ins>}</td>
              </tr>
            );
          })}
        </tbody>
      </table>
    </section>
  );
}

function LevelDialog(props: {
  readonly subject: string;
  readonly level: CompatibilityLevel;
  readonly onClose: () => void;
}): JSX.Element {
  const { onClose, subject } = props;
  const [level, setLevel] = useState(props.level);
  const save = async (): Promise<void> => {
    await registry().setCompatibility(subject, level, callOptions);
    onClose();
  };
  return (
    <Dialog title={`Compatibility of ${subject}`} onClose={onClose}>
      <Form action="Save" onSubmit={save}>
        <Field
          label="Level"
          hint="BACKWARD: a new schema reads old records. FORWARD: the reverse. FULL: both."
        >
          <Select
            options={compatibilityLevels.map((each) => [each])}
            value={level}
            onChange={setLevel}
          />
        </Field>
      </Form>
    </Dialog>
  );
}
