// Decodes the registered keys and values of any topic to JSON, for the CLI and the dashboard.

import {
  deadLetterHeaders,
  isMillraceError,
  type RecordHeader,
  reasonOf,
} from "@millrace/protocol";
import { type Clock, createTextDecoder } from "@millrace/runtime";
import { DataError } from "../encoding/data-error.js";
import type { SchemaType } from "../schema.js";
import { type RecordPart, readSchemaId, type SchemaId } from "../schema-id.js";
import type { RegistryCallOptions, SchemaRegistry } from "../schema-registry.js";
import { fetchSource, schemaWarner } from "../schema-sources.js";
import { type JsonCodec, loadJsonCodec } from "./json-codec.js";

interface StoredRecord {
  readonly topic: string;
  readonly key: Uint8Array | null;
  readonly value: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
}

/** A registered key or value: its JSON, or the reason why it cannot be decoded. */
export type DecodedPart =
  | { readonly id: number | string; readonly schemaType: SchemaType; readonly json: string }
  | { readonly id: number | string; readonly problem: string };

type Loaded = { readonly schemaType: SchemaType; readonly codec: JsonCodec };

const parts = ["key", "value"] as const;
/** A failed look-up is repeated after this time. */
const FAILURE_KEPT_MS = 10_000;

function idOf(record: StoredRecord, part: RecordPart): SchemaId | undefined {
  const data = record[part];
  return data === null ? undefined : readSchemaId(part, data, record.headers);
}

/** The header of a dead letter that names the topic whose schemas its data has. */
const ORIGIN_HEADER = deadLetterHeaders.topic;
const decoder = createTextDecoder();

export function subjectOf({ headers, topic }: StoredRecord, part: RecordPart): string {
  const origin = headers.findLast(({ key }) => key === ORIGIN_HEADER)?.value;
  return `${origin ? decoder.decode(origin) : topic}-${part}`;
}

/**
 * Other binary data may begin with the magic byte, so a prefix counts as an id only if the topic
 * has the subject `TOPIC-key` or `TOPIC-value`. For a dead letter, that is its original topic.
 */
export class RecordDecoder {
  readonly #registry: SchemaRegistry;
  readonly #clock: Clock;
  readonly #options: RegistryCallOptions;
  readonly #subjects = new Set<string>();
  readonly #schemas = new Map<number | string, Loaded>();
  /** The reasons of recent failures, by subject or id. */
  readonly #failures = new Map<number | string, string>();
  #failuresSinceMs = 0;

  constructor(registry: SchemaRegistry, clock: Clock, options: RegistryCallOptions) {
    this.#registry = registry;
    this.#clock = clock;
    this.#options = options;
  }

  /** Fetches the schemas that `decode` needs for these records. Rejects only when aborted. */
  async prepare(records: Iterable<StoredRecord>): Promise<void> {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#failuresSinceMs > FAILURE_KEPT_MS) {
      this.#failures.clear();
    }
    for (const record of records) {
      for (const part of parts) {
        const found = idOf(record, part);
        if (found === undefined) {
          continue;
        }
        const { id, place } = found;
        const subject = subjectOf(record, part);
        if (place === "prefix" && !this.#subjects.has(subject) && !this.#failures.has(subject)) {
          await this.#attempt(subject, () => this.#findSubject(subject));
        }
        const isId = place === "header" || this.#subjects.has(subject);
        if (isId && !this.#schemas.has(id) && !this.#failures.has(id)) {
          await this.#attempt(id, () => this.#load(id));
        }
      }
    }
  }

  /** Returns undefined for a key or a value that is not registered. */
  decode(record: StoredRecord, part: RecordPart): DecodedPart | undefined {
    const found = idOf(record, part);
    if (!found || (found.place === "prefix" && !this.#subjects.has(subjectOf(record, part)))) {
      return undefined;
    }
    const { id } = found;
    const loaded = this.#schemas.get(id);
    if (loaded === undefined) {
      return { id, problem: this.#failures.get(id) ?? "the schema is not loaded" };
    }
    const { schemaType, codec } = loaded;
    try {
      return { id, schemaType, json: found.read(codec.toJson, schemaType === "PROTOBUF") };
    } catch (error) {
      return { id, problem: error instanceof DataError ? error.describe() : reasonOf(error) };
    }
  }

  async #findSubject(subject: string): Promise<void> {
    await this.#registry.versions(subject, this.#options);
    this.#subjects.add(subject);
  }

  async #load(id: number | string): Promise<void> {
    const source = await fetchSource(this.#registry, id, this.#options);
    const codec = await loadJsonCodec(source, undefined, schemaWarner(this.#registry, id));
    this.#schemas.set(id, { schemaType: source.schemaType, codec });
  }

  async #attempt(key: number | string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (isMillraceError(error) && error.code === "ABORTED") {
        throw error;
      }
      this.#failures.set(key, reasonOf(error));
      this.#failuresSinceMs = this.#clock.monotonicMs();
    }
  }
}

/** Returns the path of a registered Protobuf message in its schema. @throws DataError */
export const messagePathOf = (
  record: StoredRecord,
  part: RecordPart,
): readonly number[] | undefined => idOf(record, part)?.read((_, indexes) => indexes, true);
