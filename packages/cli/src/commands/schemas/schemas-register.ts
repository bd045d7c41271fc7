// `millrace schemas register` and `millrace schemas check`.

import { isNotFound } from "@millrace/client-schemas";
import type { ClientOptions, Definition } from "../../command.js";
import type { CommandContext } from "../../context.js";
import { exitCodes } from "../../exit-codes.js";
import { jsonText } from "../../terminal/json.js";
import { escapeControls } from "../../terminal/text.js";
import { addSchemaFileOptions, readSchemaFile, type SchemaFileOptions } from "./schema-file.js";
import { withRegistry } from "./with-registry.js";

type Options = ClientOptions & SchemaFileOptions;

async function register(
  context: CommandContext,
  subject: string,
  path: string,
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const schema = await readSchemaFile(context, path, options);
  const { id, version } = await withRegistry(context, options, (registry) =>
    registry.register(subject, schema, { signal }),
  );
  terminal.out(
    options.json
      ? jsonText({ subject, version, id })
      : `The schema is version ${version} of ${subject}, with id ${id}.`,
  );
}

async function check(
  context: CommandContext,
  subject: string,
  path: string,
  options: Options,
): Promise<void> {
  const { signal, terminal } = context;
  const schema = await readSchemaFile(context, path, options);
  const result = await withRegistry(context, options, async (registry) => ({
    ...(await registry.check(subject, schema, { signal })),
    level: await registry.compatibility(subject, { signal }),
    isNewSubject: await registry.versions(subject, { signal }).then(() => false, trueIfNotFound),
  }));
  const { isCompatible, isNewSubject, level, messages } = result;
  context.exitCode = isCompatible ? exitCodes.OK : exitCodes.FAILURE;
  if (options.json) {
    terminal.out(jsonText({ subject, ...result }));
  } else if (isNewSubject) {
    // A misspelled subject must not read like a passed comparison.
    terminal.out(`The schema is valid. ${subject} has no version to compare it with.`);
  } else {
    const summary = `The schema is ${isCompatible ? "" : "not "}compatible with ${subject} (${level}).`;
    terminal.out([summary, ...messages.map((each) => `  ${escapeControls(each)}`)].join("\n"));
  }
}

function trueIfNotFound(error: unknown): boolean {
  if (!isNotFound(error)) {
    throw error;
  }
  return true;
}

export const schemasRegisterCommand: Definition = (command) =>
  command
    .with(addSchemaFileOptions)
    .clientOptions()
    .examples([
      "millrace schemas register orders-value order.avsc",
      "millrace schemas register orders-value o.proto --reference m.proto=money:1",
    ])
    .runs(register);

export const schemasCheckCommand: Definition = (command) =>
  command
    .with(addSchemaFileOptions)
    .clientOptions()
    .examples(["millrace schemas check orders-value order.avsc"])
    .runs(check);
