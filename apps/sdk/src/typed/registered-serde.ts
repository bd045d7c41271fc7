// The serdes of keys and values whose schemas are in the registry. They write the data alone;
// `SchemaIds` adds the id.

import { type Warn, warnerOf } from "@millrace/client-core";
import type { IdPlace, SchemaRegistry } from "@millrace/client-schemas";
import {
  DataError,
  fetchSource,
  isNotFound,
  type PayloadReader,
  type RecordPart,
  readSchemaId,
  type SchemaCodec,
  type SchemaSource,
  schemaWarner,
  withoutPrefix,
} from "@millrace/client-schemas";
import { ClosedSchema } from "./closed-schema.js";
import { jsonSchemaOf } from "./json-schema.js";
import {
  checkedJson,
  InvalidDataError,
  innerOfNullable,
  nullable,
  present,
  type Serde,
  type SerdeLike,
} from "./serde.js";
import type { PartSerde } from "./typed-record.js";

/** The schema of a topic's keys or values. */
export interface PartSchema {
  readonly part: RecordPart;
  readonly source: SchemaSource;
  readonly indexes?: readonly number[] | undefined;
  readonly defaultPlace: IdPlace;
}

export interface TopicPart<In, Out> {
  readonly serde: PartSerde<In, Out>;
  /** Undefined if the registry is not involved. */
  readonly schema?: PartSchema | undefined;
  /** For Avro and Protobuf: writes and reads the data of this very schema, without an id. */
  readonly bare?: Serde<In, Out> | undefined;
}

/** Interrupts the reading of a record whose schema must be fetched first. */
export class SchemaNeeded extends Error {
  /** Prepares the next reading. It rejects only for reasons that are unrelated to the record. */
  readonly load: (registry: SchemaRegistry) => Promise<void>;

  constructor(load: SchemaNeeded["load"]) {
    super("the record's schema is not loaded");
    this.load = load;
  }
}

/** The cause tells a run that the bytes could not be decoded at all. */
const invalid = (message: string): InvalidDataError =>
  new InvalidDataError([{ message }], { cause: new DataError(message) });

function converting<T>(work: () => T): T {
  try {
    return work();
  } catch (cause) {
    throw cause instanceof DataError
      ? new InvalidDataError([{ message: cause.message, path: cause.path }], { cause })
      : cause;
  }
}

function codecSerde<In, Out>(codec: SchemaCodec<In, Out>, part: RecordPart): PartSerde<In, Out> {
  const { schemaType } = codec.source;
  const readers = new Map<number | string, PayloadReader<Out>>();
  /** The last id that proved unusable, until a record has failed with it. */
  let unusable: { readonly id: number | string; readonly error: InvalidDataError } | undefined;
  const fetchReader = async (registry: SchemaRegistry, id: number | string) => {
    const writer = await fetchSource(registry, id).catch((error: unknown) => {
      throw isNotFound(error) ? invalid(`the registry has no schema ${id}`) : error;
    });
    if (writer.schemaType !== schemaType) {
      throw invalid(`its schema ${id} is ${writer.schemaType}, not ${schemaType}`);
    }
    return converting(() => codec.readerOf(writer, schemaWarner(registry, id)));
  };
  const load = async (registry: SchemaRegistry, id: number | string): Promise<void> => {
    try {
      readers.set(id, await fetchReader(registry, id));
    } catch (error) {
      // Any other failure is unrelated to the record, so `onInvalid` must not skip it.
      if (!(error instanceof InvalidDataError)) {
        throw error;
      }
      unusable = { id, error };
    }
  };
  return {
    serialize: (data) => converting(() => codec.write(data)),
    deserialize(bytes, record) {
      const found = readSchemaId(part, present(bytes), record.headers);
      if (found === undefined) {
        throw invalid("it has no schema id, neither in a header nor in front of the data");
      }
      const reader = readers.get(found.id);
      if (reader !== undefined) {
        return converting(() => found.read(reader, schemaType === "PROTOBUF"));
      }
      if (unusable?.id !== found.id) {
        throw new SchemaNeeded((registry) => load(registry, found.id));
      }
      const { error } = unusable;
      unusable = undefined;
      throw error;
    },
  };
}

function bareSerde<In, Out>(codec: SchemaCodec<In, Out>): Serde<In, Out> {
  let read: PayloadReader<Out> | undefined;
  return {
    serialize: (data) => converting(() => codec.write(data)),
    deserialize: (bytes) =>
      converting(() => {
        read ??= codec.readerOf(codec.source);
        return read(present(bytes), codec.indexes ?? []);
      }),
  };
}

/** Returns the serde of a key or a value, and the schema that its records refer to. */
export function topicPart<In, Out>(
  like: SerdeLike<In, Out>,
  options: { readonly part: RecordPart; readonly register: boolean; readonly warn?: Warn },
): TopicPart<In, Out> {
  const { part, register, warn = warnerOf() } = options;
  const inner = innerOfNullable(like);
  if (inner !== undefined) {
    const { bare, serde, schema } = topicPart(inner, options);
    return {
      schema,
      bare: bare && (nullable(bare) as Serde<In, Out>),
      serde: {
        serialize: (data) => (data === null ? null : serde.serialize(data)),
        deserialize: (bytes, record) =>
          bytes === null ? (null as Out) : serde.deserialize(bytes, record),
      },
    };
  }
  if ("~codec" in like) {
    const codec = like["~codec"];
    const { source, indexes } = codec;
    return {
      serde: codecSerde(codec, part),
      bare: bareSerde(codec),
      schema: { part, source, indexes, defaultPlace: "prefix" },
    };
  }
  if (!("~standard" in like)) {
    // A user's serde receives the bytes alone.
    return {
      serde: {
        serialize: (data) => like.serialize(data),
        deserialize: (bytes) => like.deserialize(bytes),
      },
    };
  }
  const closed = register ? new ClosedSchema(jsonSchemaOf(like, part)) : undefined;
  const json = checkedJson(like, (sent) => closed?.refuseUndeclared(sent));
  return {
    serde: {
      serialize(data) {
        if (part === "key" && typeof data === "string") {
          warn(QUOTED_KEY, "the stored keys stay as they are");
        }
        return json.serialize(data);
      },
      deserialize: (bytes) => json.deserialize(withoutPrefix(present(bytes))),
    },
    schema: closed && {
      part,
      source: { schemaType: "JSON", schema: closed.text, references: [] },
      defaultPlace: "header",
    },
  };
}

const QUOTED_KEY =
  "key: a validator stores a string as JSON, with its quotes, so text(), HTTP and the command line name another key; for a new topic, write key: checkedText(validator)";
