// Whether a reader's .proto file reads every record of a writer's, with the same values.

import {
  asMap,
  type Definition,
  type LinkedField,
  type LinkedFile,
  type Work,
} from "@millrace/schema-formats";
import type { Budget, Incompatibility } from "../format.js";

/** The types that read every value of a written type unchanged, besides itself. */
const widenings: Readonly<Record<string, readonly string[]>> = {
  bool: ["int32", "int64", "uint32", "uint64"],
  int32: ["int64", "enum"],
  enum: ["int32", "int64"],
  uint32: ["int64", "uint64"],
  sint32: ["sint64"],
  string: ["bytes"],
  message: ["bytes"],
};

const kindOf = ({ target, type }: LinkedField): string => target?.kind ?? type;
const isWidening = (reader: string, writer: string): boolean =>
  reader === writer || widenings[writer]?.includes(reader) === true;

function typeText({ keyType, label, target, type }: LinkedField): string {
  const name = target?.fullName ?? type;
  if (keyType !== undefined) {
    return `map<${keyType}, ${name}>`;
  }
  return label === "repeated" ? `repeated ${name}` : name;
}

/** Returns a type's name without its package, because a type may move to another file. */
function localName({ target }: LinkedField): string | undefined {
  return target?.fullName.slice(target.file.name === "" ? 0 : target.file.name.length + 1);
}

function isReadableAs(reader: LinkedField, writer: LinkedField): boolean {
  const isSameKind = reader.target?.kind === writer.target?.kind;
  return (
    isWidening(reader.keyType ?? "", writer.keyType ?? "") &&
    isWidening(kindOf(reader), kindOf(writer)) &&
    (!isSameKind || localName(reader) === localName(writer)) &&
    (writer.label !== "repeated" || reader.label === "repeated")
  );
}

export class ProtoComparison {
  readonly found: Incompatibility[] = [];
  readonly #budget: Budget;
  readonly #met = new Map<Definition, Set<Definition>>();
  /** A queue instead of recursion, because a chain of messages can be arbitrarily long. */
  readonly #pairs: (readonly [reader: Definition, writer: Definition])[] = [];

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  *compare(reader: LinkedFile, writer: LinkedFile): Work {
    const [readerPackage, writerPackage] = [reader.qualified.name, writer.qualified.name];
    if (readerPackage !== writerPackage) {
      this.#report("/", `the package changes from "${writerPackage}" to "${readerPackage}"`);
      return;
    }
    // A record can hold any message of its file.
    for (const [name, written] of writer.own) {
      const read = reader.visible.get(name);
      if (written.kind !== "message" || written.isMapEntry) {
        continue;
      }
      if (read?.kind === "message") {
        this.#enqueue(read, written);
      } else {
        this.#report(name, "the reader lacks this message");
      }
    }
    for (const [read, written] of this.#pairs) {
      this.#messages(read, written);
      yield;
    }
  }

  #enqueue(reader: Definition, writer: Definition): void {
    const met = this.#met.get(reader) ?? new Set();
    if (reader !== writer && !met.has(writer)) {
      this.#met.set(reader, met.add(writer));
      this.#pairs.push([reader, writer]);
    }
  }

  #messages(reader: Definition, writer: Definition): void {
    this.#budget.spend(1 + ((reader.fields.size + writer.fields.size) >> 1));
    /** The first written field that each oneof of the reader holds. */
    const firstInOneof = new Map<string, LinkedField>();
    for (const field of reader.fields.values()) {
      const path = `${reader.fullName}.${field.name}`;
      const written = writer.fields.get(field.number);
      if (field.label === "required" && written?.label !== "required") {
        this.#report(path, "the reader requires this field, and the writer does not");
      }
      if (written === undefined) {
        continue;
      }
      const [readMap, writtenMap] = [asMap(field), asMap(written)];
      if (readMap.keyType !== undefined && writtenMap.keyType !== undefined) {
        this.#fields(readMap, writtenMap, path);
      } else {
        this.#fields(field, written, path);
      }
      if (field.oneof !== undefined) {
        const first = firstInOneof.getOrInsert(field.oneof, written);
        if (first !== written && (written.oneof === undefined || written.oneof !== first.oneof)) {
          const loss = `the reader's oneof ${field.oneof} keeps only one`;
          this.#report(path, `the writer can set both this field and ${first.name}, and ${loss}`);
        }
      }
    }
    this.#removedFields(reader, writer);
  }

  #removedFields(reader: Definition, writer: Definition): void {
    const written = [...writer.fields.values()];
    // A oneof lives on in its name or in any of its fields.
    const remaining = new Set([
      ...[...reader.fields.values()].map(({ oneof }) => oneof),
      ...written.filter(({ number }) => reader.fields.has(number)).map(({ oneof }) => oneof),
    ]);
    for (const { name, oneof } of written.filter(({ number }) => !reader.fields.has(number))) {
      const path = `${writer.fullName}.${name}`;
      if (oneof !== undefined && remaining.has(oneof)) {
        this.#report(path, `the reader lacks this field, so the oneof ${oneof} would appear unset`);
      }
    }
  }

  #fields(reader: LinkedField, writer: LinkedField, path: string): void {
    const [read, written] = [reader.target, writer.target];
    if (!isReadableAs(reader, writer)) {
      const change = `${typeText(writer)} cannot be read as ${typeText(reader)}`;
      this.#report(path, `field ${reader.number}: ${change}; use a new field number`);
    } else if (read?.kind === "message" && written !== undefined) {
      this.#enqueue(read, written);
    } else if (read?.closedValues !== undefined) {
      const values = written?.closedValues;
      this.#budget.spend((values?.size ?? 0) >> 3);
      if (values === undefined || [...values].some((value) => !read.closedValues?.has(value))) {
        this.#report(path, `the reader's proto2 enum ${read.fullName} lacks values of the writer`);
      }
    }
  }

  #report(path: string, reason: string): void {
    this.found.push({ path, reason });
  }
}
