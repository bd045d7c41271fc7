// The error for a state that does not fit the logs that it was built from.

import { MillraceError, pasteable } from "@millrace/protocol";

export const tornState = (application: string, problem: string, cause?: unknown): MillraceError =>
  new MillraceError(
    "OFFSET_OUT_OF_RANGE",
    `the state of ${application} does not fit its topics: ${problem}. Rebuild the state with \`${pasteable`millrace streams reset ${application}`}\`. After a disaster, \`millrace mirrors promote NAME --now --consistent\` keeps it whole`,
    { cause, retriable: false, fatal: true, details: { application } },
  );
