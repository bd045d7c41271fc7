// `produce --record-id`: a template that gives each record its id.

import { isUtf8 } from "node:buffer";
import { recordIdProblem } from "@millrace/protocol";
import { InvalidArgumentError, Option } from "commander";
import { type InputRecord, lineError } from "./input/input-line.js";
import { type Field, fieldOf } from "./input/json-field.js";

const PLACEHOLDER = /\{([^{}]*)\}/g;
const KNOWN = /^(item|line|key|value|(value|header)\..+)$/;
const CHOICES = "{key}, {value}, {value.FIELD}, {header.NAME}, {line} or {item}";

const isConstant = (template: string): boolean => template.search(PLACEHOLDER) < 0;

/** Whether the ids depend on the records' places in the input. A constant names the first place. */
export const isPositional = (template: string): boolean =>
  isConstant(template) || /\{(item|line)\}/.test(template);

function parseTemplate(template: string): string {
  for (const [placeholder, name = ""] of template.matchAll(PLACEHOLDER)) {
    if (!KNOWN.test(name)) {
      throw new InvalidArgumentError(`Expected ${CHOICES}, not ${placeholder}.`);
    }
  }
  return template;
}

export const recordIdOption = (): Option =>
  new Option(
    "--record-id <id>",
    `store each id once; it may contain ${CHOICES}, which counts the input's records`,
  )
    .argParser(parseTemplate)
    .conflicts("stream");

function textOf(bytes: Uint8Array | null | undefined): Field {
  if (bytes === null || bytes === undefined) {
    return { hint: "It is missing." };
  }
  return isUtf8(bytes) ? { text: Buffer.from(bytes).toString() } : { hint: "It is not UTF-8." };
}

function partOf({ line, record }: InputRecord, item: number, name: string): Field {
  const [part, ...path] = name.split(".");
  switch (part) {
    case "item":
      return { text: String(item) };
    case "line":
      return { text: String(line) };
    case "key":
      return textOf(record.key);
    case "header":
      return textOf(record.headers.findLast(({ key }) => key === path.join("."))?.value);
    default: {
      const value = textOf(record.value);
      return path.length === 0 || value.text === undefined ? value : fieldOf(value.text, path);
    }
  }
}

/** @throws CliError that names the first line without a valid id */
export async function* withRecordIds(
  inputs: AsyncIterable<InputRecord>,
  template: string,
): AsyncGenerator<InputRecord> {
  const hasLine = template.includes("{line}");
  let item = 0;
  // Several items of an array can begin in one line.
  let last = { line: 0, ids: new Set<string>() };
  for await (const input of inputs) {
    const { line, record } = input;
    if (item === 1 && isConstant(template)) {
      const hint = `Put ${CHOICES} into --record-id.`;
      throw lineError(line, "The record would have the first record's id, and be dropped.", hint);
    }
    item += 1;
    const recordId = template.replace(PLACEHOLDER, (placeholder, name: string) => {
      const { hint = "It is empty.", text: part } = partOf(input, item, name);
      if (part === undefined || part === "") {
        throw lineError(line, `The record has no ${placeholder} for its id.`, hint);
      }
      return part;
    });
    const problem = recordIdProblem(recordId);
    if (problem !== undefined) {
      throw lineError(line, `The record id is invalid: ${problem}.`);
    }
    if (hasLine) {
      last = last.line === line ? last : { line, ids: new Set() };
      if (last.ids.has(recordId)) {
        // With {item} alone, other items would get the ids of the lines that are stored already.
        const hint = "Write {line}-{item} in place of {line}.";
        throw lineError(
          line,
          `Item ${item} would have the id of an earlier item in this line, and be dropped.`,
          hint,
        );
      }
      last.ids.add(recordId);
    }
    yield { line, record: { ...record, recordId } };
  }
}
