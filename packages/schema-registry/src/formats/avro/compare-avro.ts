// Avro's schema resolution, applied to every value that the writer's schema allows.

import {
  type AvroType,
  type EnumType,
  type LogicalType,
  promotions,
  type RecordType,
  typeName,
  type Work,
} from "@millrace/schema-formats";
import type { Budget, Incompatibility } from "../format.js";
import { isValueOf } from "./avro-defaults.js";

const isSameType = (reader: AvroType, writer: AvroType): boolean =>
  reader.kind === writer.kind && typeName(reader) === typeName(writer);

function matches(reader: AvroType, writer: AvroType): boolean {
  if (reader.kind !== writer.kind) {
    return promotions[writer.kind]?.includes(reader.kind) === true;
  }
  return "name" in reader && "name" in writer
    ? reader.shortName === writer.shortName || reader.aliases.has(writer.shortName)
    : true;
}

/** The specification's logical types. Readers ignore all others. */
const KNOWN_LOGICAL_TYPE =
  /^(?:(?:big-)?decimal|uuid|date|duration|time-(?:millis|micros)|(?:local-)?timestamp-(?:millis|micros|nanos))$/;

const logicalText = ({ name, precision, scale }: LogicalType): string =>
  name === "decimal" ? `decimal(${precision},${scale})` : name;

/** Returns how the reader's logical type changes the meaning of the writer's values, if it does. */
function logicalChange(reader: LogicalType, writer: LogicalType): string | undefined {
  if (!KNOWN_LOGICAL_TYPE.test(reader.name) || !KNOWN_LOGICAL_TYPE.test(writer.name)) {
    return undefined;
  }
  if (reader.name !== writer.name || reader.scale !== writer.scale) {
    return `${logicalText(writer)} would be misread as ${logicalText(reader)}`;
  }
  return reader.precision < writer.precision
    ? `${logicalText(writer)} has more digits than ${logicalText(reader)} can hold`
    : undefined;
}

export class AvroComparison {
  readonly found: Incompatibility[] = [];
  readonly #budget: Budget;
  /** The writer's records that each record of the reader has met. Recursive types end here. */
  readonly #visited = new Map<RecordType, Set<RecordType>>();

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  compare(reader: AvroType, writer: AvroType, path: string): Work {
    return this.#budget.descend(this.#types(reader, writer, path));
  }

  *#types(reader: AvroType, writer: AvroType, path: string): Work {
    if (writer.kind === "union") {
      for (const branch of writer.branches) {
        yield* this.compare(reader, branch, path);
      }
    } else if (reader.kind === "union") {
      yield* this.#intoUnion(reader.branches, writer, path);
    } else if (matches(reader, writer)) {
      yield* this.#matched(reader, writer, path);
    } else {
      const hint = reader.kind === writer.kind ? "; a renamed type needs an alias" : "";
      this.#report(path, `${typeName(writer)} cannot be read as ${typeName(reader)}${hint}`);
    }
  }

  *#intoUnion(branches: readonly AvroType[], writer: AvroType, path: string): Work {
    this.#budget.spend(branches.length >> 3);
    const branch =
      branches.find((each) => isSameType(each, writer)) ??
      branches.find((each) => matches(each, writer));
    if (branch === undefined) {
      this.#report(path, `the reader's union has no branch for ${typeName(writer)}`);
    } else {
      yield* this.#matched(branch, writer, path);
    }
  }

  *#matched(reader: AvroType, writer: AvroType, path: string): Work {
    const change =
      reader.logical && writer.logical && logicalChange(reader.logical, writer.logical);
    if (change !== undefined) {
      this.#report(path, change);
    }
    if (reader.kind === "record" && writer.kind === "record") {
      yield* this.#records(reader, writer, path);
    } else if (reader.kind === "enum" && writer.kind === "enum") {
      this.#enums(reader, writer, path);
    } else if (reader.kind === "fixed" && writer.kind === "fixed" && reader.size !== writer.size) {
      this.#report(path, `${writer.size} fixed bytes cannot be read as ${reader.size}`);
    } else if ("element" in reader && "element" in writer) {
      yield* this.compare(reader.element, writer.element, `${path}/*`);
    }
  }

  *#records(reader: RecordType, writer: RecordType, outer: string): Work {
    const met = this.#visited.get(reader) ?? new Set();
    if (met.has(writer)) {
      return;
    }
    this.#visited.set(reader, met.add(writer));
    for (const field of reader.fields.values()) {
      this.#budget.spend(1 + field.aliases.length);
      const path = `${outer}/${field.name}`;
      // A written field goes to the reader's field of the same name, before any alias.
      const aliases = field.aliases.filter((alias) => !reader.fields.has(alias));
      const sources = new Set([field.name, ...aliases].filter((name) => writer.fields.has(name)));
      const [source = ""] = sources;
      const written = writer.fields.get(source);
      if (sources.size > 1) {
        this.#report(path, `the field's aliases match several fields: ${[...sources].join(", ")}`);
      } else if (written !== undefined) {
        yield* this.compare(field.type, written.type, path);
      } else if (field.default === undefined) {
        this.#report(path, "the writer lacks this field, and the reader has no default for it");
      } else if (!(yield* isValueOf(field.type, field.default, this.#budget))) {
        const rule = "a value of its type (for a union, of the first branch)";
        this.#report(path, `the writer lacks this field, and the reader's default is not ${rule}`);
      }
    }
  }

  #enums(reader: EnumType, writer: EnumType, path: string): void {
    this.#budget.spend((reader.symbols.length + writer.symbols.length) >> 2);
    const known = new Set(reader.symbols);
    const missing = writer.symbols.filter((symbol) => !known.has(symbol));
    if (missing.length > 0 && reader.default === undefined) {
      this.#report(path, `the reader's enum has no default, and lacks ${missing.join(", ")}`);
    }
  }

  #report(path: string, reason: string): void {
    this.found.push({ path: path || "/", reason });
  }
}
