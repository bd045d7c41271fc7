// The job in whose handler the caller runs. All clients of a process share it, because a handler may use any of them.

import type { JobRecord } from "@millrace/protocol";
import { type ContextVariable, createContextVariable } from "@millrace/runtime";

export interface HandledJob {
  readonly record: JobRecord & { readonly recordId: string | undefined };
}

/** It has a value in the handler of a job that has an id or steps, and within `once`. */
export const handledJob: ContextVariable<HandledJob> = createContextVariable();
