// The serdes of a topic's keys and values, whose schemas may be in the registry.

import type { RecordPart, SchemaStamp } from "@millrace/client-schemas";
import type { ConsumerRecord, RegistryOptions, Serde, SerdeLike } from "millrace";
import { type PartSchema, type SchemaNeeded, topicPart } from "millrace/internal";

/**
 * Writes and reads data without a schema id. State, `keyBy` topics and `testStreams` use this form.
 */
export interface TopicSerde extends Serde<unknown> {
  /** The schema whose id is added to written records. */
  readonly schema?: PartSchema | undefined;
  /**
   * For Avro and Protobuf: reads data with its id, as a topic has it.
   * @throws SchemaNeeded
   */
  readonly readWithId?:
    | ((bytes: Uint8Array | null, record: Pick<ConsumerRecord, "headers">) => unknown)
    | undefined;
}

/** The schemas of the records that an operator writes to a topic. */
export interface OutputSchemas extends RegistryOptions {
  readonly topic: string;
  readonly schemas: readonly PartSchema[];
}

/** A task's access to the schema registry. The task is woken after each request. */
export interface TaskRegistry {
  /** Starts to fetch the schema of a record. */
  load(needed: SchemaNeeded): void;
  /** Returns the ids for an output's records; undefined while they are being looked up. */
  stampsOf(output: OutputSchemas): readonly SchemaStamp[] | undefined;
}

export const NO_HEADERS: Pick<ConsumerRecord, "headers"> = { headers: [] };

export function topicSerde<In, Out>(
  like: SerdeLike<In, Out>,
  part: RecordPart,
  register = false,
): TopicSerde {
  const { bare, schema, serde } = topicPart(like as unknown as SerdeLike<unknown>, {
    part,
    register,
  });
  if (bare !== undefined) {
    return { ...bare, schema, readWithId: serde.deserialize };
  }
  return {
    schema,
    serialize: serde.serialize,
    deserialize: (bytes) => serde.deserialize(bytes, NO_HEADERS),
  };
}
