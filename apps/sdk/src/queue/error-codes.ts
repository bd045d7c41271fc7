// Tests of an error's code.

import { type ErrorName, isMillraceError } from "@millrace/protocol";

export const hasCode = (error: unknown, ...codes: readonly ErrorName[]): boolean =>
  isMillraceError(error) && codes.includes(error.code);

/** Returns whether the error shows that the queue's topic or group has been deleted. */
export const isMissing = (error: unknown): boolean =>
  hasCode(error, "UNKNOWN_TOPIC_OR_PARTITION", "GROUP_ID_NOT_FOUND");
