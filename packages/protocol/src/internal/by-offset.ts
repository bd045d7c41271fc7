/** In `listOffsets`: finds a record by its offset. Kafka's own special timestamps count down from -1. */
export const BY_OFFSET_TIMESTAMP = -1000;
