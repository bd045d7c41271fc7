// The topic whose only partition is the metadata log. It is not in the metadata, so it cannot be
// created, deleted or listed.

export const METADATA_TOPIC = "__cluster_metadata";
/**
 * The topic that stores consumer groups and their offsets. The brokers make it when the first group
 * appears.
 */
export const CONSUMER_OFFSETS_TOPIC = "__consumer_offsets";
/** Kafka's fixed id of the metadata topic. */
export const METADATA_TOPIC_ID = "00000000-0000-0000-0000-000000000001";

/** The schema registry's topic. The name `_schemas` stays free for a Confluent registry. */
export const SCHEMAS_TOPIC = "__millrace_schemas";

/** The internal topic with the newest cut of each mirror. */
export const MIRROR_CUTS_TOPIC = "__millrace_cuts";
