// The limits that bound the recursion and the memory of the parsers.

/** The deepest nesting inside a schema, and the longest chain of references. */
export const DEPTH_MAX = 100;
/** The longest full name of a type. */
export const NAME_LENGTH_MAX = 1024;
