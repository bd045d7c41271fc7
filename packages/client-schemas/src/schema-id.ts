// Confluent's wire format. An id is the byte 0 and an int32, or the byte 1 and a GUID. Protobuf
// adds the message's path. The id stands in front of the data or in a header.

import { textBytes } from "@millrace/client-core";
import type { RecordHeader } from "@millrace/protocol";
import { readInt32, schemaIdHeaders } from "@millrace/protocol";
import { ByteReader } from "./encoding/byte-reader.js";
import { ByteWriter } from "./encoding/byte-writer.js";
import { DataError } from "./encoding/data-error.js";
import type { SchemaVersion } from "./schema.js";
import type { IdPlace, PayloadReader } from "./schema-serde.js";

export type RecordPart = "key" | "value";

interface Header {
  readonly key: string;
  readonly value: Uint8Array | string | null;
}

const ID_MAGIC = 0;
const GUID_MAGIC = 1;
const ID_BYTES = 5;
const GUID_BYTES = 17;
/** As the length of a path, this byte would mean a message that is nested four deep. */
const SMALLEST_TAG = 8;

export const idHeaderName = (part: RecordPart): string => schemaIdHeaders[part];

/** The id that a key or a value carries. */
export interface SchemaId {
  /** A number, or a GUID. */
  readonly id: number | string;
  readonly place: IdPlace;
  /** Decodes the data. `hasIndexes`: the schema is Protobuf's. */
  read<Out>(reader: PayloadReader<Out>, hasIndexes: boolean): Out;
}

function guidText(bytes: Uint8Array): string {
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
}

function readIndexes(reader: ByteReader): readonly number[] {
  const indexes: number[] = [];
  const count = reader.isAtEnd ? 0 : reader.zigzag();
  if (count < 0) {
    throw new DataError("the path of the message has a negative length");
  }
  while (indexes.length < count) {
    indexes.push(reader.zigzag());
  }
  return indexes.length === 0 ? [0] : indexes;
}

function idHeaderOf(part: RecordPart, headers: readonly RecordHeader[]): Uint8Array | undefined {
  const name = idHeaderName(part);
  return headers.findLast(({ key }) => key === name)?.value ?? undefined;
}

/** Returns the id from the header, else from the prefix; undefined if there is none. */
export function readSchemaId(
  part: RecordPart,
  data: Uint8Array,
  headers: readonly RecordHeader[],
): SchemaId | undefined {
  const header = idHeaderOf(part, headers);
  const bytes = header ?? data;
  const length = bytes[0] === ID_MAGIC ? ID_BYTES : bytes[0] === GUID_MAGIC ? GUID_BYTES : 0;
  if (length === 0 || bytes.length < length) {
    return undefined;
  }
  return {
    id: length === ID_BYTES ? readInt32(bytes, 1) : guidText(bytes.subarray(1, length)),
    place: header === undefined ? "prefix" : "header",
    read(reader, hasIndexes) {
      try {
        const rest = new ByteReader(bytes, length);
        const indexes = hasIndexes ? readIndexes(rest) : [];
        return reader(header === undefined ? rest.rest() : data, indexes);
      } catch (error) {
        // @kafkajs/confluent-schema-registry writes no path, so a field's tag follows the id.
        if (hasIndexes && header === undefined && (bytes[length] ?? 0) >= SMALLEST_TAG) {
          return reader(bytes.subarray(length), [0]);
        }
        throw error;
      }
    },
  };
}

/** Returns data that can be read without its headers: an id from a header is put in front. */
export function withPrefix(
  part: RecordPart,
  data: Uint8Array,
  headers: readonly RecordHeader[],
): Uint8Array {
  const header = idHeaderOf(part, headers);
  return header === undefined ? data : prefixed(header, data);
}

function prefixed(prefix: Uint8Array, payload: Uint8Array): Uint8Array {
  const framed = new Uint8Array(prefix.length + payload.length);
  framed.set(prefix);
  framed.set(payload, prefix.length);
  return framed;
}

/** Returns JSON without its id. No JSON text begins with one of the two magic bytes. */
export function withoutPrefix(json: Uint8Array): Uint8Array {
  const [first] = json;
  return first === ID_MAGIC || first === GUID_MAGIC
    ? json.subarray(first === ID_MAGIC ? ID_BYTES : GUID_BYTES)
    : json;
}

function encodeId({ id, guid }: SchemaVersion, place: IdPlace): Uint8Array {
  if (place === "prefix") {
    return Uint8Array.of(ID_MAGIC, id >>> 24, id >>> 16, id >>> 8, id);
  }
  const pairs = guid?.match(/[\da-f]{2}/gi) ?? [];
  if (pairs.length !== GUID_BYTES - 1) {
    throw new DataError(`the registry has no GUID for schema ${id}; put the id in the prefix`);
  }
  return Uint8Array.of(GUID_MAGIC, ...pairs.map((pair) => Number.parseInt(pair, 16)));
}

/** Adds one schema's id to the keys or the values of records. */
export class SchemaStamp {
  readonly #part: RecordPart;
  readonly #place: IdPlace;
  readonly #header: { readonly key: string; readonly value: Uint8Array };
  /** The headers of all records that have no others. */
  readonly #onlyHeader: readonly Header[];

  constructor(
    version: SchemaVersion,
    options: {
      readonly part: RecordPart;
      readonly place: IdPlace;
      readonly indexes?: readonly number[] | undefined;
    },
  ) {
    const { part, place, indexes } = options;
    const id = ByteWriter.bytesOf((writer) => {
      writer.raw(encodeId(version, place));
      if (indexes !== undefined) {
        // The path of the first message is written as an empty list.
        const path = indexes.length === 1 && indexes[0] === 0 ? [] : indexes;
        for (const number of [path.length, ...path]) {
          writer.zigzag(number);
        }
      }
    });
    this.#part = part;
    this.#place = place;
    this.#header = { key: idHeaderName(part), value: id };
    this.#onlyHeader = [this.#header];
  }

  /** Changes the record. The id header of a forwarded record is dropped, because it would win. */
  apply(record: {
    key?: Uint8Array | string | null | undefined;
    value: Uint8Array | string | null;
    headers?: readonly Header[] | undefined;
  }): void {
    const data = record[this.#part] ?? null;
    const others = record.headers?.filter(({ key }) => key !== this.#header.key);
    record.headers = others;
    if (data === null) {
      return;
    }
    if (this.#place === "header") {
      record.headers = others === undefined ? this.#onlyHeader : [...others, this.#header];
      return;
    }
    const payload = typeof data === "string" ? textBytes(data) : data;
    record[this.#part] = prefixed(this.#header.value, payload);
  }
}
