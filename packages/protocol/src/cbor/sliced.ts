// Reads and writes a message with long lists in slices, so that a broker can serve other clients in
// between. The bytes and the values are the same as those of the schema's own `read` and `write`.
//
// Only the parts of a schema that contain a list are taken apart here. Every other part, such as
// one partition's entry, is read or written as a whole by its own codec.

import { type Schema, tupleLength } from "../schema.js";
import { below, mismatch, unwritable } from "../schema-mismatch.js";
import { absentValue, direct } from "./direct.js";
import type { CborReader } from "./reader.js";
import type { CborWriter } from "./writer.js";

/** Work that pauses at each `yield`. The caller decides whether other work runs in the pause. */
export type Sliced<T> = Generator<void, T, void>;

/** The list entries between two pauses. The entries of nested lists count too. */
const SLICE_ENTRIES = 200;

type Values = Record<string, unknown>;

/** A schema, and how it is divided. `parts` is empty if the schema contains no list. */
interface Plan {
  readonly name: string;
  readonly schema: Schema<unknown>;
  readonly parts: readonly Plan[];
}

/** Counts the list entries of one message. */
class Progress {
  #entries = 0;

  /** Counts an entry, and returns whether it is the last of a slice. */
  endsSlice(): boolean {
    return ++this.#entries % SLICE_ENTRIES === 0;
  }
}

function planOf(schema: Schema<unknown>, isDirect: boolean, name = ""): Plan {
  const { node } = schema;
  if (node.kind === "array") {
    return { name, schema, parts: [planOf(node.element, isDirect)] };
  }
  let parts: Plan[] = [];
  if (node.kind === "nullable") {
    parts = [planOf(node.inner, isDirect)];
  } else if (node.kind === "map" || node.kind === "tuple") {
    parts = node.fields.map(([fieldName, field]) => planOf(field, isDirect, fieldName));
  }
  return parts.some(isDivided)
    ? { name, schema, parts }
    : { name, schema: isDirect ? direct(schema) : schema, parts: [] };
}

const isDivided = (plan: Plan): boolean => plan.parts.length > 0;

/** @throws ProtocolError `INVALID_REQUEST` naming the field that does not fit, from `path` on. */
export function readSliced<T>(reader: CborReader, schema: Schema<T>, path: string): Sliced<T> {
  const plan = planOf(schema as Schema<unknown>, schema.isDirect === true);
  return readPart(reader, plan, path, new Progress()) as Sliced<T>;
}

function* readPart(
  reader: CborReader,
  plan: Plan,
  path: string,
  progress: Progress,
): Sliced<unknown> {
  const { node } = plan.schema;
  const inner = plan.parts[0];
  try {
    if (inner === undefined) {
      return plan.schema.read(reader);
    }
    if (node.kind === "nullable") {
      return reader.null() ? null : yield* readPart(reader, inner, "", progress);
    }
    return node.kind === "array"
      ? yield* readList(reader, inner, node.maxLength, progress)
      : yield* readFields(reader, plan, progress);
  } catch (error) {
    throw below(error, path);
  }
}

function* readList(
  reader: CborReader,
  element: Plan,
  maxLength: number,
  progress: Progress,
): Sliced<unknown[]> {
  const length = reader.array();
  if (length === undefined || length > maxLength) {
    throw mismatch("", `a list of at most ${maxLength}`);
  }
  const list: unknown[] = [];
  try {
    while (list.length < length) {
      list.push(
        isDivided(element)
          ? yield* readPart(reader, element, "", progress)
          : element.schema.read(reader),
      );
      if (progress.endsSlice()) {
        yield;
      }
    }
  } catch (error) {
    throw below(error, String(list.length));
  }
  return list;
}

function* readFields(
  reader: CborReader,
  { parts: fields, schema }: Plan,
  progress: Progress,
): Sliced<Values> {
  const isMap = schema.node.kind === "map";
  const count = isMap ? reader.map() : reader.array();
  if (count === undefined) {
    throw mismatch("", isMap ? "a map" : "a list");
  }
  const value: Values = {};
  for (let index = 0; index < count; index++) {
    const field = isMap ? fields.find(({ name }) => reader.isText(name)) : fields[index];
    if (field === undefined) {
      // A later release may add fields.
      reader.skip(isMap ? 2 : 1);
    } else {
      value[field.name] = yield* readPart(reader, field, field.name, progress);
    }
    if (field === undefined && progress.endsSlice()) {
      yield;
    }
  }
  for (const field of fields.filter(({ name }) => !Object.hasOwn(value, name))) {
    try {
      value[field.name] = absentValue(field);
    } catch (error) {
      throw below(error, field.name);
    }
  }
  return value;
}

/**
 * Appends the value as one item. The writer must not be used for another message during the pauses.
 * @throws MillraceError `INVALID_ARGUMENT` naming the field that cannot be written.
 */
export function writeSliced<T>(writer: CborWriter, schema: Schema<T>, value: T): Sliced<void> {
  const plan = planOf(schema as Schema<unknown>, schema.isDirect === true);
  return writePart(writer, plan, value, new Progress());
}

function* writePart(
  writer: CborWriter,
  plan: Plan,
  given: unknown,
  progress: Progress,
): Sliced<void> {
  const { absent, node } = plan.schema;
  const value = given === undefined ? absent : given;
  const inner = plan.parts[0];
  try {
    if (inner === undefined || value === null || value === undefined) {
      plan.schema.write(writer, value);
    } else if (node.kind === "nullable") {
      yield* writePart(writer, inner, value, progress);
    } else if (node.kind !== "array") {
      yield* writeFields(writer, plan, value as Values, progress);
    } else if (Array.isArray(value) && value.length <= node.maxLength) {
      yield* writeList(writer, inner, value, progress);
    } else {
      throw unwritable("", `a list of at most ${node.maxLength}`);
    }
  } catch (error) {
    throw below(error, plan.name);
  }
}

function* writeList(
  writer: CborWriter,
  element: Plan,
  list: readonly unknown[],
  progress: Progress,
): Sliced<void> {
  writer.array(list.length);
  let index = 0;
  try {
    for (; index < list.length; index++) {
      if (isDivided(element)) {
        yield* writePart(writer, element, list[index], progress);
      } else {
        element.schema.write(writer, list[index]);
      }
      if (progress.endsSlice()) {
        yield;
      }
    }
  } catch (error) {
    throw below(error, String(index));
  }
}

function* writeFields(
  writer: CborWriter,
  { parts: fields, schema }: Plan,
  value: Values,
  progress: Progress,
): Sliced<void> {
  const isMap = schema.node.kind === "map";
  const written = isMap
    ? fields.filter((field) => field.schema.isLeftOut?.(value[field.name]) !== true)
    : fields.slice(0, tupleLength(fields, value));
  writer[isMap ? "map" : "array"](written.length);
  for (const field of written) {
    if (isMap) {
      writer.text(field.name);
    }
    yield* writePart(writer, field, value[field.name], progress);
  }
}
