/**
 * `millrace/avro`: Avro keys and values for typed topics.
 * @packageDocumentation
 */
export { type AvroOptions, avro } from "@millrace/client-schemas/avro";
