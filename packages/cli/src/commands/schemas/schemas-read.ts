// `millrace schemas list` and `millrace schemas get`.

import type { SchemaRegistry, SchemaVersion } from "@millrace/client-schemas";
import { schemaText } from "@millrace/client-schemas";
import { usageError } from "../../cli-error.js";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { parsePositiveCount } from "../../parse.js";
import { jsonText } from "../../terminal/json.js";
import { type Column, renderTable } from "../../terminal/table.js";
import { escapeControls, escapeKeepingLayout } from "../../terminal/text.js";
import { withRegistry } from "./with-registry.js";

const CALLS_AT_ONCE = 64;

const columns: readonly Column<SchemaVersion>[] = [
  { title: "SUBJECT", value: ({ subject }) => escapeControls(subject) },
  { title: "VERSION", align: "right", value: ({ version }) => String(version) },
  { title: "ID", align: "right", value: ({ id }) => String(id) },
  { title: "TYPE", value: ({ schemaType }) => schemaType },
];

/** Returns all versions of one subject, or the latest version of every subject. */
async function versionsOf(
  registry: SchemaRegistry,
  subject: string | undefined,
  signal: AbortSignal,
): Promise<SchemaVersion[]> {
  const wanted: (readonly [string, number | "latest"])[] =
    subject === undefined
      ? (await registry.subjects({ signal })).map((each) => [each, "latest"])
      : (await registry.versions(subject, { signal })).map((version) => [subject, version]);
  const versions: SchemaVersion[] = [];
  for (let from = 0; from < wanted.length; from += CALLS_AT_ONCE) {
    const part = wanted.slice(from, from + CALLS_AT_ONCE);
    versions.push(...(await Promise.all(part.map((each) => registry.get(...each, { signal })))));
  }
  return versions;
}

async function list(
  context: CommandContext,
  subject: string | undefined,
  options: ClientOptions,
): Promise<void> {
  const { signal, terminal } = context;
  const rows = await withRegistry(context, options, (registry) =>
    versionsOf(registry, subject, signal),
  );
  if (options.json) {
    terminal.out(jsonText(rows.map(({ schema: _schema, ...rest }) => rest)));
  } else if (rows.length === 0) {
    terminal.note("There are no subjects yet. `millrace schemas register SUBJECT FILE` adds one.");
  } else {
    terminal.out(renderTable(rows, columns, { colors: terminal.colors }));
  }
}

async function get(
  context: CommandContext,
  subject: string | undefined,
  version: number | undefined,
  options: ClientOptions & { readonly id?: number },
): Promise<void> {
  const { signal, terminal } = context;
  const { id } = options;
  if ((subject === undefined) === (id === undefined)) {
    throw usageError("Name either a subject or --id.");
  }
  const schema = await withRegistry(context, options, (registry) =>
    id === undefined
      ? registry.get(subject ?? "", version, { signal })
      : registry.getById(id, { signal }),
  );
  const text = options.json ? jsonText(schema) : schemaText(schema);
  terminal.out(terminal.isTerminal ? escapeKeepingLayout(text) : text);
}

export const schemasListCommand: Definition = (command) =>
  command
    .argument("[subject]", "a subject, such as TOPIC-value")
    .clientOptions()
    .examples(["millrace schemas list", "millrace schemas list orders-value"])
    .runs(list);

export const schemasGetCommand: Definition = (command) =>
  command
    .argument("[subject]", "a subject, such as TOPIC-value")
    .argument("[version]", "a version number (default: the latest)", (text) =>
      text === "latest" ? undefined : parsePositiveCount(text),
    )
    .option("--id <n>", "the schema with this id, instead of a subject's", parsePositiveCount)
    .clientOptions()
    .examples([
      "millrace schemas get orders-value",
      "millrace schemas get orders-value 2 > order.avsc",
      "millrace schemas get --id 7",
    ])
    .runs(get);
