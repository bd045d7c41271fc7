/** The class and the code of a validation error, and the record's place, which has its own column. */
const preamble = /^MillraceError: INVALID_RECORD: (?:[\w.-]+@\d+|#): /;

/** Returns the cause of a failure so that it begins with its reason. */
export const shownCause = (cause: string): string => cause.replace(preamble, "");
