// The registry's interface to a schema format.

import { SchemaError, type Work } from "@millrace/schema-formats";
import { abridged, invalidSchema } from "../registry-error.js";

export const schemaTypes = ["AVRO", "JSON", "PROTOBUF"] as const;
export type SchemaType = (typeof schemaTypes)[number];

export interface ParsedSchema {
  /** The text without insignificant differences, such as white space. */
  readonly canonical: string;
  /** The base64 file descriptor, if a Protobuf schema was given as one. */
  readonly descriptor?: string | undefined;
  /** Returns the canonical text, also without insignificant differences in order. */
  normalized(): Work<string>;
  /** Returns a Protobuf schema as a base64 file descriptor. */
  serialized?(): Work<string>;
  /** Returns a Protobuf text without its map entry types, if that moves a nested message. */
  withoutMapEntries?(): string | undefined;
}

/** A place where the reader's schema cannot read the writer's data. */
export interface Incompatibility {
  readonly path: string;
  readonly reason: string;
}

export interface Format<Parsed extends ParsedSchema = ParsedSchema> {
  /**
   * @param references the referenced schemas, by the name under which the text uses them
   * @throws SchemaError, RegistryError `invalidSchema`
   */
  parse(text: string, references: ReadonlyMap<string, Parsed>): Work<Parsed>;
  /** @throws TooComplex */
  compare(reader: Parsed, writer: Parsed, budget: Budget): Work<readonly Incompatibility[]>;
}

/** @throws RegistryError `invalidSchema` */
export function* parseSchema<Parsed extends ParsedSchema>(
  format: Format<Parsed>,
  text: string,
  references: ReadonlyMap<string, Parsed>,
): Work<Parsed> {
  try {
    return yield* format.parse(text, references);
  } catch (error) {
    throw error instanceof SchemaError ? invalidSchema(error.message) : error;
  }
}

/** Counted steps give every node the same result under any load, which a clock would not. */
const STEPS_MAX = 1_000_000;
const STEPS_PER_SLICE = 256;
/** Named types can form chains that are far deeper than the text is nested. */
const RECURSION_MAX = 300;
export const INCOMPATIBILITIES_MAX = 10;

class TooComplex extends Error {}

/** Limits the work of one comparison. */
export class Budget {
  #steps = 0;
  #depth = 0;
  #pauseAtStep = 0;

  spend(steps = 1): void {
    this.#steps += steps;
    if (this.#steps > STEPS_MAX) {
      throw new TooComplex(`the comparison takes more than ${STEPS_MAX} steps`);
    }
  }

  /** Runs one level of a recursion. */
  *descend<T>(work: Work<T>): Work<T> {
    this.spend();
    if (this.#steps >= this.#pauseAtStep) {
      this.#pauseAtStep = this.#steps + STEPS_PER_SLICE;
      yield;
    }
    if (++this.#depth > RECURSION_MAX) {
      throw new TooComplex(`the comparison descends more than ${RECURSION_MAX} levels`);
    }
    const result = yield* work;
    this.#depth--;
    return result;
  }
}

/** Returns why the reader cannot read all of the writer's data; nothing if it provably can. */
export function* incompatibilities<Parsed extends ParsedSchema>(
  format: Format<Parsed>,
  reader: Parsed,
  writer: Parsed,
): Work<readonly Incompatibility[]> {
  try {
    return (yield* format.compare(reader, writer, new Budget()))
      .slice(0, INCOMPATIBILITIES_MAX)
      .map(({ path, reason }) => ({ path: abridged(path), reason: abridged(reason, 500) }));
  } catch (error) {
    if (error instanceof TooComplex) {
      const remedy = "simplify the schema, or set the subject's compatibility to NONE";
      return [{ path: "/", reason: `the schemas cannot be compared: ${error.message}; ${remedy}` }];
    }
    throw error;
  }
}
