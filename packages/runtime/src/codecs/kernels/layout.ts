// The contract between the kernels and their callers: fixed addresses, margins and failures.

/** The hash table of the match search: a position of 16 bits in each slot. */
export const TABLE_AT = 0;
export const TABLE_BITS = 13;
export const TABLE_BYTES = 2 << TABLE_BITS;
/** A kernel that stops within its input stores the address of the next element here. */
export const RESUME_AT = TABLE_AT + TABLE_BYTES;
/** Inputs and outputs lie from here on. */
export const DATA_AT = RESUME_AT + 64;

/** A kernel may read this far behind its input, and write this far behind its output. */
export const MARGIN_BYTES = 64;

/** A decompressing kernel returns this for an element that crosses the end of its block. */
export const TRUNCATED = -1;
/** A decompressing kernel returns this for content that exceeds its room. */
export const OVERFLOW = -2;
/** A decompressing kernel returns this for a match that begins outside the history. */
export const BAD_DISTANCE = -3;
