// A record id is the user's own name for a record. It travels as a header, so every client can set it.

export const RECORD_ID_HEADER = "__record.id";
/** The longest record id, in bytes of UTF-8. */
export const RECORD_ID_BYTES_MAX = 256;
